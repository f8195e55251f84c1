package doctor

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Round is one request to every server with all of its answers.
type Round[T any] struct {
	Subject string      `json:"subject"`
	Request string      `json:"request,omitempty"` // request body
	Refused string      `json:"refused"`           // why the broker refused the request, or ""
	Endless string      `json:"endless"`           // the limit that cut the answers off, or ""
	Answers []Answer[T] `json:"answers"`           // sorted by server name, id and content
}

// Answer is one reply. Exactly one of Data, Error and Malformed is set.
type Answer[T any] struct {
	Server    Server        `json:"server"`   // copied from the reply's envelope; zero if the envelope is unreadable
	After     time.Duration `json:"after_ns"` // time between the request and the reply
	Data      *T            `json:"data,omitempty"`
	Error     *APIError     `json:"error,omitempty"`
	Malformed *Malformed    `json:"malformed,omitempty"`
}

// Server identifies a server. Cluster is "" for a standalone server.
type Server struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Version string `json:"version"`
	Cluster string `json:"cluster"`
}

// APIError is an error that a server answered with.
type APIError struct {
	Code        int    `json:"code"`
	Description string `json:"description"`
}

// Malformed is a reply that could not be parsed. Text is its first 512 bytes at most.
type Malformed struct {
	Reason string `json:"reason"`
	Bytes  int    `json:"bytes"`
	Text   string `json:"text"`
}

// round is a Round or Lookup, whatever the type of its answers.
type round interface {
	subject() string
	body() []byte
	take(body []byte, after time.Duration)
	refuse(why string)
	refusal() string
	cutOff(why string)
	answered(id string) bool
	sort()
	check() error
}

// zdata is the parsed data of an answer. decode returns why the data from s is invalid, or "".
type zdata interface {
	decode(s Server, data []byte) string
}

func (r *Round[T]) subject() string { return r.Subject }

func (r *Round[T]) body() []byte { return []byte(r.Request) }

func (r *Round[T]) refusal() string { return r.Refused }

func (r *Round[T]) refuse(why string) { r.Refused = cmp.Or(r.Refused, why) }

func (r *Round[T]) cutOff(why string) { r.Endless = cmp.Or(r.Endless, why) }

func (r *Round[T]) answered(id string) bool {
	return slices.ContainsFunc(r.Answers, func(a Answer[T]) bool { return a.Server.ID == id })
}

func (r *Round[T]) malformed(id string) bool {
	return slices.ContainsFunc(r.Answers, func(a Answer[T]) bool { return a.Server.ID == id && a.Malformed != nil })
}

// sort orders the answers independently of when they arrived.
func (r *Round[T]) sort() {
	sort.SliceStable(r.Answers, func(i, k int) bool { // a generic sort would be compiled for each T, in each package that uses a Snapshot
		a, b := r.Answers[i], r.Answers[k]
		if by := cmp.Or(cmp.Compare(a.Server.Name, b.Server.Name), cmp.Compare(a.Server.ID, b.Server.ID)); by != 0 {
			return by < 0
		}
		return a.content() < b.content()
	})
}

func (r *Round[T]) check() error {
	if r == nil {
		return errors.New("a request is null")
	}
	for _, a := range r.Answers {
		n := 0
		for _, set := range []bool{a.Data != nil, a.Error != nil, a.Malformed != nil} {
			if set {
				n++
			}
		}
		if n != 1 {
			return fmt.Errorf("the answer of server %q to %s has %d kinds of content instead of one", a.Server.Name, r.Subject, n)
		}
	}
	return nil
}

// content returns a key that is equal only for equal answers. It ignores the arrival time.
func (a Answer[T]) content() string {
	a.After = 0
	text, err := json.Marshal(a)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// good returns the data of a server's answer. If the server gave two different answers, data is nil and conflict is true.
func (r *Round[T]) good(id string) (data *T, conflict bool) {
	var first *Answer[T]
	for i := range r.Answers {
		a := &r.Answers[i]
		switch {
		case a.Server.ID != id:
		case first == nil:
			first = a
		case a.content() != first.content():
			return nil, true
		}
	}
	if first == nil {
		return nil, false
	}
	return first.Data, false
}

// envelope is what a server wraps every monitoring answer in.
type envelope struct {
	Server *struct {
		ID      string `json:"id"`
		Name    string `json:"name"`
		Version string `json:"ver"`
		Cluster string `json:"cluster"`
	} `json:"server"`
	Data  json.RawMessage `json:"data"`
	Error *APIError       `json:"error"`
}

var (
	errNoServer  = errors.New("names no server")
	errOversized = errors.New("has a server id, name, version or cluster that is too long")
)

// maxName limits the bytes of a server's id, name, version and cluster. They appear in every result, and a forged answer could make them
// huge.
const maxName = 512

func (s *Server) oversized() bool {
	return max(len(s.ID), len(s.Name), len(s.Version), len(s.Cluster)) > maxName
}

// parseEnvelope reads the envelope of a reply.
func parseEnvelope(body []byte) (envelope, Server, error) {
	var env envelope
	if err := json.Unmarshal(body, &env); err != nil {
		return env, Server{}, errors.New("not a JSON answer")
	}
	if env.Server == nil || env.Server.ID == "" || env.Server.Name == "" || env.Server.Version == "" {
		return env, Server{}, errNoServer
	}
	s := Server{ID: env.Server.ID, Name: env.Server.Name, Version: env.Server.Version, Cluster: env.Server.Cluster}
	if s.oversized() {
		return env, Server{}, errOversized
	}
	return env, s, nil
}

// take adds one reply. An unreadable reply is kept as a malformed answer, because it is evidence.
func (r *Round[T]) take(body []byte, after time.Duration) {
	a := Answer[T]{After: after}
	env, server, err := parseEnvelope(body)
	a.Server = server
	switch {
	case err != nil:
		a.Malformed = malformed(body, err.Error())
	case env.Error != nil:
		a.Error = &APIError{Code: env.Error.Code, Description: evidence(env.Error.Description)}
	default:
		a.Data = new(T)
		if reason := any(a.Data).(zdata).decode(server, env.Data); reason != "" {
			a.Data, a.Malformed = nil, malformed(body, reason)
		}
	}
	r.Answers = append(r.Answers, a)
}

// shown is how many bytes of a malformed reply are kept.
const shown = 512

// malformed keeps the beginning of a reply.
func malformed(body []byte, reason string) *Malformed {
	return &Malformed{Reason: reason, Bytes: len(body), Text: evidence(string(body[:min(len(body), 2*shown)]))}
}

// evidence returns the start of an untrusted text. It stops before anything like a JWT and redacts anything like a seed.
func evidence(text string) string {
	text, _, _ = strings.Cut(text, "eyJ")
	text = problem.Redact(text) // redact before truncating, or part of a seed could survive
	return strings.ToValidUTF8(text[:min(len(text), shown)], "\uFFFD")
}

// misattributed returns a reason if the data names a different server than its envelope, or "".
func misattributed(what, id string, s Server) string {
	if id == s.ID {
		return ""
	}
	return fmt.Sprintf("%s data has the server id %q, but its envelope has %q", what, id, s.ID)
}

func sortedSet(in []string) []string {
	out := append([]string{}, in...)
	slices.Sort(out)
	return slices.Compact(out)
}

func newRound[T any](what string) Round[T] {
	return Round[T]{Subject: "$SYS.REQ.SERVER.PING." + what, Answers: []Answer[T]{}}
}
