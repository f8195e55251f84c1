package registration

import (
	"context"
	"strings"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Domain returns the first two labels of an endpoint's name. The governance record stored under that name records the domain's owner.
func Domain(endpoint string) string {
	labels := strings.SplitN(endpoint, ".", 3)
	return strings.Join(labels[:min(2, len(labels))], ".")
}

// Reserved reports whether an endpoint's name is reserved for the trusted services (§13.2).
func Reserved(endpoint string) bool { return !strings.Contains(endpoint, ".") }

// principalOf returns the principal that an instance connects as.
func principalOf(endpoint, owner, instance string) wire.Principal {
	if Reserved(endpoint) {
		return Services
	}
	return wire.Principal{Owner: owner, Actor: instance}
}

// claimDomain assigns an unowned domain to owner, and returns the revision of the domain's governance record.
func (r *Registrar) claimDomain(ctx context.Context, domain, owner string) (uint64, error) {
	err := r.editHead(ctx, domain, func(head *ep.Govern) error {
		if head.Owner != "" && head.Owner != owner {
			return errForeignDomain(*head, owner)
		}
		head.Owner = owner
		return nil
	})
	if err != nil {
		return 0, err
	}
	return duty.Read(ctx, r.Registry.Records, ep.GovernKey(domain), new(ep.Govern))
}

func errForeignDomain(domain ep.Govern, owner string) error {
	return refuse(ep.PermissionDenied, "choose another name, or transfer the domain with cotalctl endpoint transfer",
		"the domain %s belongs to %s, not to %s", domain.Endpoint, domain.Owner, owner)
}

// Transfer assigns a domain to an owner. It refuses while another owner has an instance in it, so that a former owner keeps no credential.
func (r *Registrar) Transfer(ctx context.Context, domain, owner string) (changed bool, err error) {
	if !wire.ValidEndpoint(domain) || Reserved(domain) || Domain(domain) != domain {
		return false, refuse(ep.BadRequest, "", "a domain must be two labels such as com.acme, not %.80q", domain)
	}
	unlock, err := r.lock(ctx, domain, exclusive)
	if err != nil {
		return false, err
	}
	defer unlock()
	heads, err := r.Heads(ctx)
	if err != nil {
		return false, err
	}
	for _, head := range heads {
		if Domain(head.Endpoint) == domain && head.Owner != owner && (len(head.Instances) > 0 || head.Slot != nil) {
			return false, refuse(ep.FailedPrecondition, "remove it first: cotalctl endpoint remove "+head.Endpoint,
				"%s has an instance of the owner %s", head.Endpoint, head.Owner)
		}
	}
	err = r.editHead(ctx, domain, func(head *ep.Govern) error {
		changed, head.Owner = changed || head.Owner != owner, owner
		return nil
	})
	return changed, err
}
