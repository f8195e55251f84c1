package aepd

import (
	"context"
	"net/http"
)

// parts are what is mounted on the log and the logins.
type parts struct{}

// mount starts the parts and gives them their paths. ctx bounds the start; i.stopping ends when the instance begins to stop, and
// i.onStop closes a part after the last request.
func (i *Instance) mount(ctx context.Context, mux *http.ServeMux) error {
	return nil
}
