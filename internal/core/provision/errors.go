package provision

import (
	"errors"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// APIError is a refusal by JetStream, with the subject of the request and a hint.
type APIError struct {
	Subject string
	Refusal jsapi.Error
}

func (e *APIError) Error() string { return e.Subject + ": " + e.Refusal.Error() }

func (e *APIError) Unwrap() error { return &e.Refusal }

// refusedOn turns a refusal into an [*APIError]. Other errors name their subject already.
func refusedOn(subject string, err error) error {
	if refusal, ok := errors.AsType[*jsapi.Error](err); ok {
		return &APIError{subject, *refusal}
	}
	return err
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
	jsapi.CodeNoStorage: "raise the account's limit on disk, if it has one; otherwise " + hintSpace,
	jsapi.CodeNoResources: "free space where the broker keeps its stores, or raise max_ha_assets in the limits of its jetstream block where that " +
		"is reached; then run it again: finished steps are kept",
	jsapi.CodeNoMemory:      "raise max_memory_store in the server's jetstream block, or the memory of the account; then run it again",
	jsapi.CodeAccountFull:   "the account is at its limit of stored bytes: raise that in the policy; for a contract, cotalctl provision space NAME resets it",
	jsapi.CodeMostStreams:   "the account is at its limit of streams: raise that in the policy; for a contract, cotalctl provision space NAME resets it",
	jsapi.CodeMostConsumers: hintConsumers,
	jsapi.CodeNoPeers: "the cluster needs as many servers with JetStream, and with room, as there are replicas: add one, or ask for fewer with --replicas; " +
		"in a policy, check placement, and replicas, which is 3 by default",
	jsapi.CodeNoCluster:   "more than one replica needs a cluster: name its servers with --server, or ask for --replicas 1",
	jsapi.CodeUnavailable: hintElection,
}

const (
	hintSpace     = "free space where the broker keeps its stores, then run it again: finished steps are kept"
	hintTooOld    = "the server is too old for this setting: upgrade it, or remove the setting from the contract; see cotalctl explain D010"
	hintLimits    = "raise it in the limits of the server's jetstream block, or ask for less in the contract; see cotalctl explain D008"
	hintConsumers = "raise the stream's max_consumers, or consumers_per_stream in the policy; for a contract, cotalctl provision space NAME " +
		"resets the account's limit"
	hintElection = "JetStream may have no leader yet: an election needs most of the servers, and can take 20 s; run it again, or raise --timeout"
)

// Hint says what to do next, or returns "" if no remedy is known.
func (e *APIError) Hint() string {
	if hint, ok := remedies[e.Refusal.Code]; ok {
		return hint
	}
	switch { // these errors share their codes with other causes
	case strings.Contains(e.Refusal.Description, "no space left"):
		return hintSpace
	case strings.Contains(e.Refusal.Description, "unknown field"):
		return hintTooOld
	case strings.Contains(e.Refusal.Description, "server limit"), strings.Contains(e.Refusal.Description, "system limit"):
		return hintLimits
	}
	return ""
}

// NoRoom reports whether a stream was refused because no server can reserve its size.
func NoRoom(err error) bool {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused.Actions[0].noRoom
	}
	return jsapi.CodeOf(err) == jsapi.CodeNoStorage
}
