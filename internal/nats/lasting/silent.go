package lasting

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// SilentError says that a server has not answered.
type SilentError struct {
	Name    string // "" if the server has not told it
	Address string
	Since   time.Time

	until time.Time
}

func (e *SilentError) Error() string {
	server := "the server"
	if e.Name != "" {
		server = "server " + e.Name
	}
	return fmt.Sprintf("%s at %s has been silent for %.0f s", server, e.Address, e.until.Sub(e.Since).Seconds())
}

// public is the text for a page that anybody may read. It has no address.
func (e *SilentError) public() string {
	server := "a NATS server"
	if e.Name != "" {
		server = "the NATS server " + e.Name
	}
	if ago := time.Since(e.until); ago > PingInterval { // nobody has asked it since
		return fmt.Sprintf("%s was silent %.0f s ago", server, ago.Seconds())
	}
	return server + " is silent"
}

// WarnOfSilence returns a handler for [nats.DisconnectErrHandler]. It logs no other cause, because each renewal disconnects too.
func WarnOfSilence(log *slog.Logger) nats.ConnErrHandler {
	return func(_ *nats.Conn, err error) {
		if _, isSilent := errors.AsType[*SilentError](err); isSilent {
			log.Warn("disconnected", "error", err)
		}
	}
}

// rememberFor is how long a server counts as silent, unless a connection logs in there.
const rememberFor = 5 * time.Minute

// silent is shared by the connections of a process, so that only the first of them waits for a server.
var silent = servers{byAddress: map[string]*SilentError{}}

type servers struct {
	mu        sync.Mutex
	byAddress map[string]*SilentError
}

func (s *servers) note(e *SilentError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	noted := *e
	if earlier := s.byAddress[e.Address]; earlier != nil {
		noted.Name = cmp.Or(e.Name, earlier.Name)
		noted.Since = earlier.Since
	}
	s.byAddress[e.Address] = &noted
}

// noteMute is for an attempt that has failed without a greeting. One that fails at once has met no silent server.
func (s *servers) noteMute(address string, began time.Time) {
	if now := time.Now(); now.Sub(began) > answerTime {
		s.note(&SilentError{Address: address, Since: began, until: now})
	}
}

func (s *servers) forget(address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byAddress, address)
}

func (s *servers) list() []*SilentError {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byAddress, func(_ string, e *SilentError) bool { return time.Since(e.until) > rememberFor })
	return slices.Collect(maps.Values(s.byAddress))
}

func (s *servers) has(address string) bool {
	return slices.ContainsFunc(s.list(), func(e *SilentError) bool { return e.Address == address })
}

// Silent tells a probe why this process may not be ready. It names the servers that have missed a ping, or that it has left.
func Silent() (texts []string) {
	for _, e := range silent.list() {
		texts = append(texts, e.public())
	}
	for each := range judged.Range {
		if e := each.(*socket).doubt(); e != nil {
			texts = append(texts, e.public())
		}
	}
	return sorted.Set(texts)
}
