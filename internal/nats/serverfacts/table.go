package serverfacts

// All is the table. docs/broker-facts.md shows it in this order.
var All = []*Fact{
	FinalStarAdmitsDeeper, AcceptsOlderAccount, TrustsAnyCalloutSigner, AcceptsJetStreamReply,
	EnforcesOperatorExpiry, LimitsConnectSeparately, AppliesCalloutLimits, ShowsCalloutTags, NamesSystemAccount,
	ChecksLeafRemotes, ReportsWriteErrors, ResetsConsumers, LimitsConsumersByDefault, SnapshotsMessages,
}

// The security holes.
var (
	FinalStarAdmitsDeeper = &Fact{
		Text:     "a subscribe grant that ends in * admits a subscription that ends in >",
		Releases: []Range{{Before: "2.15.4"}},
		Hole:     true,
	}
	AcceptsOlderAccount = &Fact{
		Text:     "an older account JWT replaces a newer one, which can undo a revocation",
		Releases: []Range{{Before: "2.15.4"}},
		Hole:     true,
	}
	TrustsAnyCalloutSigner = &Fact{
		Text:     "the signer of an encrypted callout response is not checked",
		Releases: []Range{{Before: "2.15.4"}},
		Hole:     true,
	}
	AcceptsJetStreamReply = &Fact{
		Text:     "a client may set a reply subject below $JS.API",
		Releases: []Range{{Before: "2.14.11"}, {From: "2.15", Before: "2.15.3"}},
		Hole:     true,
	}
)

// The facts about logins.
var (
	EnforcesOperatorExpiry = &Fact{
		Text:     "every login is refused once the operator has expired",
		Releases: []Range{{From: "2.15.4"}},
	}
	LimitsConnectSeparately = &Fact{
		Text:     "max_connect_line limits CONNECT, and is 64 KiB by default with an operator",
		Releases: []Range{{From: "2.15.4"}},
	}
	AppliesCalloutLimits = &Fact{
		Text:     "the limits of a callout's user JWT apply",
		Releases: []Range{{From: "2.14.11", Before: "2.15"}, {From: "2.15.3"}},
	}
	ShowsCalloutTags = &Fact{
		Text:     "CONNZ shows the tags of a callout's user JWT",
		Releases: []Range{{From: "2.14.11", Before: "2.15"}, {From: "2.15.3"}},
	}
	NamesSystemAccount = &Fact{
		Text:     "a client learns whether it is in the system account",
		Releases: []Range{{From: "2.12"}},
	}
)

// The facts about health and JetStream.
var (
	ChecksLeafRemotes = &Fact{
		Text:     "HEALTHZ can say whether the leaf node remotes are connected",
		Releases: []Range{{From: "2.14.11", Before: "2.15"}, {From: "2.15.3"}},
	}
	ReportsWriteErrors = &Fact{
		Text:     "HEALTHZ reports a failed write",
		Releases: []Range{{From: "2.14.0"}},
	}
	ResetsConsumers = &Fact{
		Text:     "a consumer can be reset to a sequence",
		Releases: []Range{{From: "2.14"}},
	}
	LimitsConsumersByDefault = &Fact{
		Text:     "a stream without a limit takes only 1,000 consumers",
		Releases: []Range{{From: "2.15"}},
	}
	// SnapshotsMessages lets a snapshot cover memory streams, and durables on any server of a cluster. Other releases cannot read it.
	SnapshotsMessages = &Fact{
		Text:     "a snapshot has messages, not the files of one server",
		Releases: []Range{{From: "2.15"}},
	}
)
