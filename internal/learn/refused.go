package learn

// askRefused asks about each operation that a server refused.
func (l *learner) askRefused(p *program) {
	if !l.AskRefused {
		return
	}
	// A subject has several needs if it was used with and without a reply, and only one of them counts the refusals.
	refused := map[string]bool{}
	words := func(n *need) string { return n.dir.Verb() + " " + n.Subject }
	for _, n := range p.needs {
		if n.Refused > 0 {
			refused[words(n)+" "+n.Queue] = true
		}
	}
	for _, n := range p.open() {
		if refused[words(n)+" "+n.Queue] && !l.ask(p, Refused, "tried to %s, which the server refused. Grant it?", words(n)) {
			n.leave("the server refused it, perhaps rightly", "if the program should do this, add --grant refused")
		}
	}
}
