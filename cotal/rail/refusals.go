package rail

import (
	"errors"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
)

// Refusals routes permission violations to the code that published or subscribed. nats.go reports them only to the error handler.
type Refusals struct {
	mu      sync.Mutex
	waiting map[string]map[*func()]bool // keyed by subject
}

// WatchRefusals wraps the connection's error handler. The original handler still gets the errors that have no listener.
func WatchRefusals(nc *nats.Conn) *Refusals {
	r, next := &Refusals{waiting: map[string]map[*func()]bool{}}, nc.ErrorHandler()
	nc.SetErrorHandler(func(nc *nats.Conn, sub *nats.Subscription, err error) {
		if !r.report(err) && next != nil {
			next(nc, sub, err)
		}
	})
	return r
}

// On calls refused at each refusal of the subject, until stop. refused must not block.
func (r *Refusals) On(subject string, refused func()) (stop func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting[subject] == nil {
		r.waiting[subject] = map[*func()]bool{}
	}
	r.waiting[subject][&refused] = true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if delete(r.waiting[subject], &refused); len(r.waiting[subject]) == 0 {
			delete(r.waiting, subject)
		}
	}
}

func (r *Refusals) report(err error) bool {
	if !errors.Is(err, nats.ErrPermissionViolation) {
		return false
	}
	_, subject, _ := strings.Cut(err.Error(), `"`) // Permissions Violation for Publish to "SUBJECT"
	subject, _, _ = strings.Cut(subject, `"`)
	r.mu.Lock()
	defer r.mu.Unlock()
	for refused := range r.waiting[subject] {
		(*refused)()
	}
	return len(r.waiting[subject]) > 0
}
