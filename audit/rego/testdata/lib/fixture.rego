package fixture

entry(text) := {"pattern": words[0], "queue": concat("", array.slice(words, 1, 2)), "text": text, "rows": []} if words := split(text, " ")

denying(texts) := {"pub": d, "sub": d} if d := {"deny": [entry(t) | some t in texts]}
