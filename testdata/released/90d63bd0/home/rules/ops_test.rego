package ops_test

import data.ops

entry(pattern) := {"pattern": pattern, "queue": "", "text": pattern, "rows": []}

found(allow, deny) := {f.entry |
	some f in ops.findings with input.principals as [{
		"id": 0, "trust": "untrusted",
		"pub": {"open": false, "allow": [entry(allow)], "deny": [entry(deny)]},
	}]
}

test_wildcard if found("app.main.*.x", "none") == {"app.main.*.x"}

test_denied if found("app.main.*.x", "app.*.ops.>") == set()
