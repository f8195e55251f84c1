package identity

import (
	"errors"
	"fmt"
)

// Ready returns nil if every issuer can verify identities now.
func (v *Verifier) Ready() error {
	var errs []error
	for _, s := range v.Status() {
		if s.Keys == 0 {
			errs = append(errs, fmt.Errorf("issuer %s: %w", s.Issuer, s.Err))
		}
	}
	return errors.Join(errs...)
}
