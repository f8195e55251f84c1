package state

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/tool/kube"
)

// storeTime limits one read or write. It is well below leaseTime, so that a slow write does not outlast the lease that it takes.
const storeTime = 30 * time.Second

// store keeps one object, and replaces it only under a condition.
type store interface {
	// Get reports an absent object as fs.ErrNotExist. It may cut off one that has more than most bytes.
	Get(ctx context.Context, most int64) (data []byte, version string, err error)
	// Put replaces a version, or creates the object if the version is "". It returns the new version.
	Put(ctx context.Context, data []byte, version string) (string, error)
}

// sshUser matches a URL whose login is only a name. With other schemes a name alone can be a token.
var sshUser = lazy.Regexp(`^ssh://[\w.-]+@[^@]*$`)

// String returns the location, without the password that a git URL may have.
func (p *Pointer) String() string {
	if remote, ok := strings.CutPrefix(p.Location, "git:"); ok && strings.Contains(remote, "://") && !sshUser().MatchString(remote) {
		return "git:" + connect.Redacted(remote)
	}
	return p.Location
}

// open returns the store, and the most bytes that it takes.
func (p *Pointer) open(ctx context.Context) (_ store, limit int, err error) {
	if remote, name, inGit := p.inGit(); inGit {
		branch, err := p.openBranch(ctx, remote, name)
		return branch, maxObject, err
	}
	switch kind, at, _ := strings.Cut(p.Location, ":"); {
	case kind == "s3" && strings.HasPrefix(at, "//"):
		object, err := backup.OpenObject(at[2:])
		return object, maxObject, err
	case kind == "k8s" && strings.HasPrefix(at, "//"):
		if namespace, name, _ := strings.Cut(at[2:], "/"); kube.Namespace().MatchString(namespace) && kube.Name().MatchString(name) {
			client, err := kube.Connect(ctx)
			return &secret{client, kube.Metadata{Namespace: namespace, Name: name}}, kube.MaxData, err
		}
	}
	return nil, 0, exit.Usage(fmt.Errorf("%q is not the location of a state", p), "write git:REMOTE, s3://BUCKET/KEY or k8s://NAMESPACE/NAME")
}

const awaitedStore = "the store of the shared state"

func get(ctx context.Context, from store) ([]byte, string, error) {
	defer retry.Mention(ctx, awaitedStore)()
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	return from.Get(ctx, maxObject)
}

// errChanged means that the object no longer has the version that a write was to replace.
var errChanged = errors.New("another run has changed the state")

// saveTries is how often a write is tried while the store answers and has not changed. One that asks for patience gets storeTime.
const saveTries = 3

// swap is Put, but finds out what a failure means: the answer to a write that succeeded may have been lost, and a failure may pass. An
// interrupt does not stop it, because the run's last save must still be made.
func swap(ctx context.Context, to store, data []byte, version string) (string, error) {
	defer retry.Mention(ctx, awaitedStore)()
	ctx = context.WithoutCancel(ctx)
	limited, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	for try, pause := 1, retry.NewBackoff(200*time.Millisecond, time.Second); ; try++ {
		next, failed := to.Put(limited, data, version)
		if failed == nil {
			return next, nil
		}
		held, next, err := get(ctx, to)
		switch {
		case err == nil && bytes.Equal(held, data):
			return next, nil
		case err == nil && next != version:
			return "", errChanged
		case err != nil && !errors.Is(err, backup.ErrBusy) && !(version == "" && errors.Is(err, fs.ErrNotExist)),
			try >= saveTries && !errors.Is(failed, backup.ErrBusy), pause.Sleep(limited) != nil:
			return "", failed
		}
	}
}

// probe begins what a store holds while its conditions are tested.
const probe = "cotalctl state init has not finished: "

// claim makes sure that a location is vacant, and that its store refuses both kinds of stale write. It returns the version to replace.
func (p *Pointer) claim(ctx context.Context, to store) (version string, err error) {
	held, version, err := get(ctx, to)
	if err == nil && !bytes.HasPrefix(held, []byte(probe)) {
		return "", exit.Refused(fmt.Errorf("%s is in use", p),
			"pull, if a colleague has made this state; delete it, if an interrupted state init has; else choose another location")
	} else if errors.Is(err, fs.ErrNotExist) {
		version = ""
	} else if err != nil {
		return "", err
	}
	for range 2 {
		stale := version
		if version, err = swap(ctx, to, []byte(probe+"after "+stale), stale); err != nil {
			return "", err
		}
		if _, err := swap(ctx, to, []byte(probe+"instead of "+version), stale); err == nil {
			return "", exit.Refused(fmt.Errorf("the store of %s ignores the conditions of a write, so two runs could undo each other's changes", p),
				"delete the test object there; use git:REMOTE, or a store that supports If-Match and If-None-Match")
		} else if !errors.Is(err, errChanged) {
			return "", err
		}
	}
	return version, nil
}

// objectFile is the object's name in a branch, and its key in a Secret.
const objectFile = "state.age"

// secret is a Secret of Kubernetes as a store.
type secret struct {
	client *kube.Client
	kube.Metadata
}

func (s *secret) Get(ctx context.Context, _ int64) ([]byte, string, error) {
	held, err := s.client.Get(ctx, s.Namespace, s.Name)
	if err == nil {
		s.Metadata = held.Metadata // a write keeps the labels that others have added
	}
	return held.Data[objectFile], held.Version, err
}

func (s *secret) Put(ctx context.Context, data []byte, version string) (string, error) {
	s.Version = version
	return s.client.Put(ctx, kube.Secret{Metadata: s.Metadata, Data: map[string][]byte{objectFile: data}})
}
