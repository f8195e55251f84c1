package provision

import (
	"context"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/shape"
)

// Consumers reads the configuration of every consumer of a declared stream.
func (s *Session) Consumers(ctx context.Context, account, stream string) ([]shape.Config, error) {
	c, err := s.connAs(ctx, account, contract.RoleInspect)
	if err != nil {
		return nil, err
	}
	var out []shape.Config
	for {
		var page struct {
			Total     int
			Consumers []struct{ Config shape.Config }
			Missing   []string
		}
		if err := c.api(ctx, "CONSUMER.LIST."+stream, map[string]int{"offset": len(out)}, &page); err != nil {
			return nil, err
		}
		if len(page.Missing) > 0 {
			return nil, fmt.Errorf("consumers %q of stream %s do not answer: a server that holds them may be down", page.Missing, stream)
		}
		for _, info := range page.Consumers {
			out = append(out, info.Config)
		}
		if len(page.Consumers) == 0 || len(out) >= page.Total {
			return out, nil
		}
	}
}

// DeleteConsumer is the action that deletes a consumer with the teardown role.
func (s *Session) DeleteConsumer(account, stream, name string) Action {
	a := Action{Kind: KindConsumer, Name: stream + "/" + name, Account: account, Action: Delete, Diff: []string{}}
	a.apply = func(ctx context.Context) error {
		c, err := s.connAs(ctx, account, contract.RoleTeardown)
		if err == nil {
			err = c.api(ctx, "CONSUMER.DELETE."+stream+"."+name, nil, nil)
		}
		if isCode(err, codeConsumerNotFound) {
			return nil
		}
		return err
	}
	return a
}
