package compile

import "github.com/cotalctl/cotalctl/internal/contract"

// EachSample calls do for each of the [Samples] of every profile, bound in one topology. If a sample does not bind, do gets a nil scope and
// the error. The first error that do returns ends the loop.
func EachSample(c *contract.Contract, t *contract.Topology, do func(p *contract.Profile, s *Scope, err error) error) error {
	space := SampleText(c.Grammars[SpaceParam], 0)
	for _, p := range contract.Sorted(c.Profiles) {
		for _, sample := range Samples(c, p, space, 0) {
			s, err := NewScope(c, t, p, sample.Input)
			if err := do(p, s, err); err != nil {
				return err
			}
		}
	}
	return nil
}
