package lib_test

import data.audit.lib
import data.fixture

publishes(allow, denies, family) := lib.publishes(fixture.denying(denies), fixture.entry(allow), family, ["a.except"])

subscribes(allow, denies, family) := lib.subscribes(fixture.denying(denies), fixture.entry(allow), family, ["a.except"])

bound(inv, profile) if {
	full := object.union({"restated": true, "profiles": [], "by": []}, inv)
	lib.bound(full, {"profile": profile}) with input.contract.profiles as [
		{"name": "worker", "trust": "untrusted"},
		{"name": "scanner", "trust": "sealed"},
	]
}

test_allows if {
	lib.allows({"open": true, "allow": []}) == [fixture.entry(">")]
	lib.allows({"open": false, "allow": []}) == []
}

test_scoped if {
	lib.scoped({"token": {"scoped": true}})
	not lib.scoped({"token": {"scoped": false}})
}

test_publishes if {
	publishes("a.*", [], "*.b") == "a.b"
	not publishes("a.*", ["a.b"], "*.b")
	not publishes("a.*", [], "a.except")
	not publishes("a.*", [], "a.b.c")
}

test_ack_formats if {
	publishes("$JS.ACK.>", [], "$JS.ACK.*.*.LOG.>")
	not publishes("$JS.ACK.S.c.>", [], "$JS.ACK.*.*.LOG.>")
}

test_domains if {
	publishes("$JS.hub.>", [], "$JS.*.API.INFO")
	not publishes("$JS.FC.>", [], "$JS.*.API.INFO")
}

test_subscribes if {
	subscribes("a.*", [], "a.b.c") == "a.b.c"
	not subscribes("a.*", ["a.*.>"], "a.b.c")
	not subscribes("a.*", ["a.*"], "a.b.c")
	not subscribes("a.*", [], "a.except")
}

test_queues if {
	subscribes("a.b", ["a.b q"], "a.>")
	subscribes("a.b r", ["a.b q"], "a.>")
	not subscribes("a.b q", ["a.b q"], "a.>")
	not subscribes("a.b q", ["a.b"], "a.>")
}

test_bound if {
	bound({}, "worker")
	bound({"profiles": ["worker"]}, "worker")
	bound({"profiles": ["worker"]}, "")
	not bound({"profiles": ["scanner"]}, "")
	not bound({"profiles": ["scanner"]}, "worker")
	not bound({"by": ["worker"]}, "worker")
	not bound({"restated": false}, "worker")
}

test_token_at if {
	lib.token_at("a.b.*", "a.>", 1) == "b"
	not lib.token_at("a.b.*", "a.>", 2)
}
