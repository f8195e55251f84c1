package contract

// Actions with which the probe demonstrates a residual. Deputy classes and some API verbs are actions too.
const (
	ActionDeliver     = "deliver"        // a subscriber receives the user's bytes
	ActionReceive     = "receive"        // the user receives another client's message
	ActionStore       = "store"          // a stream stores the user's bytes
	ActionOverwrite   = "overwrite"      // the user replaces and deletes a key without its revision
	ActionWildcard    = "store-wildcard" // a stream stores a message with a literal * in its subject
	ActionDuplicate   = "take-id"        // another client's message is dropped as a duplicate
	ActionLastID      = "learn-id"       // a refusal reveals the id of another client's message
	ActionAnyFilter   = "any-filter"     // the user creates a consumer of the whole stream
	ActionAnyConsumer = "any-consumer"   // the user deletes or uses another client's consumer
	ActionServerState = "server-state"   // a system request is answered with data
)

// ProbeActions lists the values that a residual's "probe" key allows.
func ProbeActions() []string {
	return append(DeputyClasses(), ActionDeliver, ActionReceive, ActionStore, ActionOverwrite, ActionWildcard, ActionDuplicate, ActionLastID,
		ActionAnyFilter, ActionAnyConsumer, ActionServerState, VerbMetadata, VerbStreamRead, VerbStreamManage,
		"stream.purge", "stream.delete", "consumer.next", "consumer.ack", "consumer.delete")
}
