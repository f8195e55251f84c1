package contract

// What the probe can do with a grant to show a residual, beside the deputy classes and the API verbs.
const (
	ActionDeliver     = "deliver"        // a subscriber receives the holder's bytes
	ActionReceive     = "receive"        // the holder receives another client's message
	ActionStore       = "store"          // a stream stores the holder's bytes
	ActionOverwrite   = "overwrite"      // the holder replaces and deletes a key without its revision
	ActionWildcard    = "store-wildcard" // a stream stores a message with a literal * in its subject
	ActionDuplicate   = "take-id"        // another client's message is dropped as a duplicate
	ActionLastID      = "learn-id"       // a refusal tells the id of another client's message
	ActionAnyFilter   = "any-filter"     // the holder creates a consumer of the whole stream
	ActionAnyConsumer = "any-consumer"   // the holder deletes or uses another client's consumer
	ActionServerState = "server-state"   // a system request is answered with data
)

// ProbeActions lists what a residual may name under probe.
func ProbeActions() []string {
	return append(DeputyClasses(), ActionDeliver, ActionReceive, ActionStore, ActionOverwrite, ActionWildcard, ActionDuplicate, ActionLastID,
		ActionAnyFilter, ActionAnyConsumer, ActionServerState, VerbMetadata, VerbStreamRead, VerbStreamManage,
		"stream.purge", "stream.delete", "consumer.next", "consumer.ack", "consumer.delete")
}
