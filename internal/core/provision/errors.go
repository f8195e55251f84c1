package provision

import (
	"errors"
	"fmt"
	"strings"
)

// Error codes of the JetStream API that a caller branches on, or that have a hint (nats-server errors.json).
const (
	codeStreamNotFound   = 10059
	codeConsumerNotFound = 10014
	codeMessageNotFound  = 10037
	codeNotForAccount    = 10039

	codeAccountFull   = 10002
	codeNoPeers       = 10005
	codeNoResources   = 10023
	codeMostConsumers = 10026
	codeMostStreams   = 10027
	codeNoMemory      = 10028
	codeNoStorage     = 10047
	codeNoCluster     = 10074
)

// APIError is a refusal by the JetStream API.
type APIError struct {
	Subject     string
	Code        int
	ErrCode     int
	Description string
}

func (e *APIError) Error() string {
	return fmt.Sprintf("%s: %s (%d)", e.Subject, e.Description, e.ErrCode)
}

func isCode(err error, code int) bool {
	var api *APIError
	return errors.As(err, &api) && api.ErrCode == code
}

// DeniedError reports that the broker refused a publish. The refusal arrives asynchronously; the request itself would only time out.
type DeniedError struct {
	Subject string
	Cause   error
}

func (e *DeniedError) Error() string { return "not permitted to publish " + e.Subject }

func (e *DeniedError) Unwrap() error { return e.Cause }

// Hint says what to do next.
func (e *DeniedError) Hint() string {
	return "add a row to the contract that grants it to the profile that cotalctl uses for this step"
}

// remedies maps JetStream error codes (nats-server errors.json) to what the operator can do about them.
var remedies = map[int]string{
	codeNoStorage: hintSpace,
	codeNoResources: "free space where the broker keeps its stores, or raise max_ha_assets in the limits of its jetstream block where that " +
		"is reached; then run it again: the steps before it were done",
	codeNoMemory:      "raise max_memory_store in the server's jetstream block, or the memory of the account; then run it again",
	codeAccountFull:   "the account is at its limit of stored bytes: cotalctl provision space NAME brings its limits up to date",
	codeMostStreams:   "the account is at its limit of streams: cotalctl provision space NAME brings its limits up to date",
	codeMostConsumers: hintConsumers,
	codeNoPeers:       "the cluster needs as many servers with JetStream, and with room, as there are replicas: add one, or ask for fewer with --replicas",
	codeNoCluster:     "more than one replica needs a cluster: name its servers with --server, or ask for --replicas 1",
}

const (
	hintSpace     = "free space where the broker keeps its stores, then run it again: the steps before it were done"
	hintTooOld    = "the server is too old for this setting: upgrade it, or remove the setting from the contract; see cotalctl explain D010"
	hintLimits    = "raise it in the limits of the server's jetstream block, or ask for less in the contract; see cotalctl explain D008"
	hintConsumers = "cotalctl provision space NAME brings the account's limit up to date; where the stream has one of its own, raise its max_consumers in the contract"
)

// Hint says what to do next, or returns "" if no remedy is known.
func (e *APIError) Hint() string {
	if hint, ok := remedies[e.ErrCode]; ok {
		return hint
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
