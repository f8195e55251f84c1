package provision

import "strings"

// remedies maps JetStream error codes (nats-server errors.json) to what the operator can do about them.
var remedies = []struct {
	code int
	hint string
}{
	{codeNoStorage, hintSpace},
	{codeNoResources, "free space where the broker keeps its stores, or raise max_ha_assets in the limits of its jetstream block where that " +
		"is reached; then run it again: the steps before it were done"},
	{codeNoMemory, "raise max_memory_store in the server's jetstream block, or the memory of the account; then run it again"},
	{codeAccountFull, "the account is at its limit of stored bytes: cotalctl provision space NAME brings its limits up to date"},
	{codeMostStreams, "the account is at its limit of streams: cotalctl provision space NAME brings its limits up to date"},
	{codeMostConsumers, hintConsumers},
	{codeNoPeers, "the cluster needs as many servers with JetStream, and with room, as there are replicas: add one, or ask for fewer with --replicas"},
	{codeNoCluster, "more than one replica needs a cluster: name its servers with --server, or ask for --replicas 1"},
}

const (
	hintSpace     = "free space where the broker keeps its stores, then run it again: the steps before it were done"
	hintTooOld    = "the server is too old for this setting: upgrade it, or remove the setting from the contract; see cotalctl explain D010"
	hintLimits    = "raise it in the limits of the server's jetstream block, or ask for less in the contract; see cotalctl explain D008"
	hintConsumers = "cotalctl provision space NAME brings the account's limit up to date; where the stream has one of its own, raise its max_consumers in the contract"
)

// Hint says what to do next, or returns "" if no remedy is known.
func (e *APIError) Hint() string {
	for _, r := range remedies {
		if r.code == e.ErrCode {
			return r.hint
		}
	}
	switch { // these errors share their codes with other causes
	case strings.Contains(e.Description, "no space left"):
		return hintSpace
	case strings.Contains(e.Description, "unknown field"):
		return hintTooOld
	case strings.Contains(e.Description, "server limit"), strings.Contains(e.Description, "system limit"):
		return hintLimits
	}
	return ""
}

// NoRoom reports whether a server has refused a stream because it cannot reserve its size.
func NoRoom(err error) bool { return isCode(err, codeNoStorage) }
