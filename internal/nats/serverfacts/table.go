package serverfacts

// All is the table. docs/broker-facts.md shows it in this order.
var All = []*Fact{
	FinalStarAdmitsDeeper, AcceptsOlderAccount, TrustsAnyCalloutSigner, AcceptsJetStreamReply,
	IgnoresQueueDenies, MissesOverlappingDenies, QueueDenyCancelsDeny, LetsLeafPublishAnything,
	FinalStarDeniesDeeper, AppliesNewDefaults, StoresUntrustedAccount, ReloadsOperator,
	AcceptsScopedResponder, DelaysBadSentinel, ReadsSecondResponse, KeepsCalloutLogins,
	EnforcesOperatorExpiry, LimitsConnectSeparately, AppliesCalloutLimits, ShowsCalloutTags, NamesSystemAccount,
	ChecksLeafRemotes, ReportsWriteErrors, ResetsConsumers, LimitsConsumersByDefault, SnapshotsMessages,
	RefusesSourceHeader, RestartsSources, RefusesCopiedRollups, AcceptsLongAcks, CopiesScheduleSource,
}

// The security holes.
var (
	FinalStarAdmitsDeeper = &Fact{
		Text:     "a subscribe grant that ends in * admits a subscription that ends in >",
		Releases: []Range{{Before: "2.14.11"}, {From: "2.15", Before: "2.15.4"}},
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
		Releases: []Range{{Before: "2.14.10"}, {From: "2.15", Before: "2.15.3"}},
		Hole:     true,
	}
	// IgnoresQueueDenies leaves a queue grant that ends in * without a closing deny.
	IgnoresQueueDenies = &Fact{
		Text:     "a deny with a queue group withholds nothing from a wider subscription",
		Releases: []Range{{Before: "2.12.14"}, {From: "2.14", Before: "2.14.4"}},
		Hole:     true,
	}
	MissesOverlappingDenies = &Fact{
		Text:     "a deny withholds nothing from a subscription that overlaps only part of it",
		Releases: []Range{{Before: "2.12.7"}},
		Hole:     true,
	}
	QueueDenyCancelsDeny = &Fact{
		Text:     "a deny for one queue group lets other groups past a plain deny",
		Releases: []Range{{Before: "2.12.7"}},
		Hole:     true,
	}
	LetsLeafPublishAnything = &Fact{
		Text:     "the publish permissions of a leaf node are left to the leaf node",
		Releases: []Range{{Before: "2.12.7"}},
		Hole:     true,
	}
)

// The facts about permissions and logins.
var (
	// FinalStarDeniesDeeper is the other side of FinalStarAdmitsDeeper. Without it, the server accepts the subscription and filters it.
	FinalStarDeniesDeeper = &Fact{
		Text:     "a subscribe deny that ends in * refuses a subscription that ends in >",
		Releases: []Range{{Before: "2.14.11"}, {From: "2.15", Before: "2.15.4"}},
	}
	AppliesNewDefaults = &Fact{
		Text:     "new default permissions apply to open connections",
		Releases: []Range{{From: "2.12.12", Before: "2.14"}, {From: "2.14.3"}},
	}
	StoresUntrustedAccount = &Fact{
		Text:     "the resolver stores an account JWT that no trusted operator signed",
		Releases: []Range{{Before: "2.14.11"}, {From: "2.15", Before: "2.15.4"}},
	}
	AcceptsScopedResponder = &Fact{
		Text:     "a scoped signing key may sign a callout response",
		Releases: []Range{{Before: "2.15.4"}},
	}
	DelaysBadSentinel = &Fact{
		Text:     "a sentinel with a wrong signature is refused only after auth_timeout",
		Releases: []Range{{Before: "2.14.11"}, {From: "2.15", Before: "2.15.4"}},
	}
	ReadsSecondResponse = &Fact{
		Text:     "a second callout response can end a login that the first one admitted",
		Releases: []Range{{Before: "2.14.10"}, {From: "2.15", Before: "2.15.3"}},
	}
	KeepsCalloutLogins = &Fact{
		Text:     "without an operator, a reload of an unchanged file keeps callout logins",
		Releases: []Range{{From: "2.14.10", Before: "2.15"}, {From: "2.15.3"}},
	}
	ReloadsOperator = &Fact{
		Text:     "a reload takes a renewed operator JWT",
		Releases: []Range{{From: "2.15.4"}},
	}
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
		Releases: []Range{{From: "2.14.10", Before: "2.15"}, {From: "2.15.3"}},
	}
	ShowsCalloutTags = &Fact{
		Text:     "CONNZ shows the tags of a callout's user JWT",
		Releases: []Range{{From: "2.14.10", Before: "2.15"}, {From: "2.15.3"}},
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
		Releases: []Range{{From: "2.14.10", Before: "2.15"}, {From: "2.15.3"}},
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
	RefusesSourceHeader = &Fact{
		Text:     "a stream refuses a published message with the header of a source",
		Releases: []Range{{From: "2.15"}},
	}
	RestartsSources = &Fact{
		Text:     "a source begins again when its origin is created anew",
		Releases: []Range{{From: "2.15"}},
	}
	RefusesCopiedRollups = &Fact{
		Text:     "a source copies no rollup into a stream that allows none",
		Releases: []Range{{Before: "2.14"}},
	}
	AcceptsLongAcks = &Fact{
		Text:     "an acknowledgement subject may have the long form",
		Releases: []Range{{From: "2.14"}},
	}
	CopiesScheduleSource = &Fact{
		Text:     "a schedule can copy the payload of another subject",
		Releases: []Range{{From: "2.14"}},
	}
	// SnapshotsMessages lets a snapshot cover memory streams, and durables on any server of a cluster. Other releases cannot read it.
	SnapshotsMessages = &Fact{
		Text:     "a snapshot has messages, not the files of one server",
		Releases: []Range{{From: "2.15"}},
	}
)
