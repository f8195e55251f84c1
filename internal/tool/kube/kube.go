// Package kube reads and writes Secrets through the HTTP API of Kubernetes. config.go finds the cluster, and chooses
// between requests of its own and kubectl.
package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// MaxData is the most bytes that the values of a Secret may have.
const MaxData = 1 << 20

const requestTime = 30 * time.Second

// Namespace and Name match the names that Kubernetes accepts for a namespace and for a Secret.
var (
	Namespace = lazy.Regexp(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	Name      = lazy.Regexp(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
)

// Secret has the fields that cotalctl uses, and those that an update must not lose.
type Secret struct {
	Metadata `json:"metadata"`
	Data     map[string][]byte `json:"data"`
}

// Metadata identifies a Secret.
type Metadata struct {
	Namespace   string            `json:"namespace"`
	Name        string            `json:"name"`
	Version     string            `json:"resourceVersion,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	Owners      json.RawMessage   `json:"ownerReferences,omitempty"`
	Finalizers  json.RawMessage   `json:"finalizers,omitempty"`
}

// ID returns NAMESPACE/NAME.
func (m Metadata) ID() string { return m.Namespace + "/" + m.Name }

// Client talks to one API server.
type Client struct {
	Server string
	send   func(ctx context.Context, method, path string, body []byte) ([]byte, error) // an answer other than success is a *refusal
}

// Get returns fs.ErrNotExist for a missing Secret.
func (c *Client) Get(ctx context.Context, namespace, name string) (s Secret, err error) {
	err = c.do(ctx, http.MethodGet, namespace, "/"+name, nil, &s)
	return s, err
}

// List returns the Secrets of a namespace that have a label with this value.
func (c *Client) List(ctx context.Context, namespace, label, value string) ([]Secret, error) {
	var list struct{ Items []Secret }
	err := c.do(ctx, http.MethodGet, namespace, "?labelSelector="+url.QueryEscape(label+"="+value), nil, &list)
	return list.Items, err
}

// Put creates a Secret that has no version, and else replaces that version. It returns the new one.
func (c *Client) Put(ctx context.Context, s Secret) (version string, err error) {
	method, path := http.MethodPut, "/"+s.Name
	if s.Version == "" { // a PUT without a version would overwrite any
		method, path = http.MethodPost, ""
	}
	var stored Secret
	err = c.do(ctx, method, s.Namespace, path, &s, &stored)
	return stored.Version, err
}

// CanCreate fails if creating the Secret would fail. It stores nothing.
func (c *Client) CanCreate(ctx context.Context, m Metadata) error {
	return c.do(ctx, http.MethodPost, m.Namespace, "?dryRun=All", &Secret{Metadata: m}, new(Secret))
}

// Delete removes a Secret. A missing one is fine.
func (c *Client) Delete(ctx context.Context, m Metadata) error {
	if err := c.do(ctx, http.MethodDelete, m.Namespace, "/"+m.Name, nil, new(struct{})); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (c *Client) do(ctx context.Context, method, namespace, path string, send *Secret, into any) error {
	var body []byte
	if send != nil {
		body, _ = json.Marshal(send) // strings and bytes always encode
	}
	answer, err := c.send(ctx, method, "/api/v1/namespaces/"+namespace+"/secrets"+path, body)
	if refused, ok := errors.AsType[*refusal](err); ok {
		return c.explain(refused)
	}
	if err == nil && json.Unmarshal(answer, into) != nil {
		return exit.Failed(fmt.Errorf("the answer of the Kubernetes cluster at %s is incomplete or not JSON", c.Server), configHint)
	}
	return err
}

// refusal is an answer of the API server other than success. kind is that of the object that it is about.
type refusal struct{ status, reason, kind, message string }

func (r *refusal) Error() string { return r.status + ": " + textfmt.Shorten(r.message, 300) }

func (c *Client) explain(r *refusal) error {
	err := fmt.Errorf("the Kubernetes cluster at %s answers %s", c.Server, r.Error())
	switch {
	case r.reason == "NotFound" && r.kind == "secrets":
		return fmt.Errorf("%w: %w", err, fs.ErrNotExist)
	case r.reason == "NotFound":
		return exit.Failed(err, "create the namespace, or check that the current context of kubectl is the right cluster")
	case r.reason == "AlreadyExists":
		return exit.Refused(err, "cotalctl leaves the Secrets of others alone: delete that one, or use another namespace")
	case r.reason == "Conflict":
		return exit.Refused(err, "run it again")
	case r.reason == "Forbidden":
		return exit.Failed(err, "it needs a Role with get, list, create, update and delete on the Secrets of that namespace")
	}
	return exit.Failed(err, configHint)
}
