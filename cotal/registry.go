package cotal

import (
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// instance is the registry's entry for one instance.
type instance struct {
	revision, epoch uint64
	live            bool
}

// instances reads the registry, by instance id. It leaves out those that are removed.
func (e *Endpoint) instances(ctx context.Context) (map[string]instance, error) {
	all := map[string]instance{}
	err := eachServiceRecord(ctx, e, "spec", func(id string, revision uint64, spec ep.ServiceSpec) {
		if !spec.Removed {
			all[id] = instance{revision: revision}
		}
	})
	if err != nil {
		return nil, err
	}
	return all, eachServiceRecord(ctx, e, "status", func(id string, _ uint64, status ep.ServiceStatus) {
		if i, registered := all[id]; registered {
			all[id] = instance{i.revision, status.Epoch, status.State == ep.Ready && status.RetiredAt == 0}
		}
	})
}

// InstanceID reads from the registry which instance has that name, such as main. [OnInstance] takes the id.
func (e *Endpoint) InstanceID(ctx context.Context, name string) (found string, err error) {
	var names []string
	err = eachServiceRecord(ctx, e, "spec", func(id string, _ uint64, spec ep.ServiceSpec) {
		if spec.Removed {
			return
		} else if names = append(names, spec.Name); spec.Name == name {
			found = id
		}
	})
	if err != nil {
		return "", declined(ep.CodeOf(err), "the instances of %s cannot be read: %v", e.Name, err)
	} else if slices.Sort(names); found == "" {
		return "", declined(ep.NotFound, "%s has no instance %.40q; it has %v", e.Name, name, names)
	}
	return found, nil
}

// registered builds a descriptor from the newest registration of an instance. It returns false if none can be read.
func (e *Endpoint) registered(ctx context.Context) (d ep.Descriptor, found bool) {
	err := eachServiceRecord(ctx, e, "spec", func(_ string, _ uint64, spec ep.ServiceSpec) {
		if !spec.Removed {
			d, found = ep.Descriptor{Endpoint: e.Name, Owner: spec.Owner, ClusterDigests: spec.ClusterDigests, Protocol: spec.Protocol}, true
		}
	})
	return d, found && err == nil
}

// eachServiceRecord reads the "spec" or the "status" (as half says) of every instance, the oldest first.
func eachServiceRecord[T any](ctx context.Context, e *Endpoint, half string, use func(id string, revision uint64, value T)) error {
	for q := (ep.Query{Of: ep.OfRecord, Name: ep.ServiceKey(e.Name, "*", half)}); ; {
		page, err := e.conn.Read(ctx, q)
		if err != nil {
			return err
		}
		for _, record := range page.Items {
			var value T
			if err := ep.Unmarshal(record.Data, &value); err != nil {
				return err
			}
			id, _, _ := strings.Cut(strings.TrimPrefix(record.Subject, ep.Join("svc", ep.Token(e.Name), "")), ".")
			use(id, record.Seq, value)
		}
		if page.Next <= q.After {
			return nil
		}
		q.After = page.Next
	}
}
