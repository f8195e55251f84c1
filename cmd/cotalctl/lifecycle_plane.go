package main

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/internal/exit"
)

// checkNotOfPlane refuses to change the durables and ACL row of a lifecycle that the plane owns. One from before the plane passes.
func (f planeFlags) checkNotOfPlane(a *app, values map[string]any) error {
	list, err := askPlane(a, f, api.Show, api.Who{Name: fmt.Sprintf("%v.%v", values["owner"], values["actor"])})
	if failure, ok := errors.AsType[*api.Error](err); ok && failure.Code == api.NotFound {
		return nil
	}
	for _, p := range list {
		if p.UID == fmt.Sprint(values["uid"]) {
			return exit.Refused(fmt.Errorf("lifecycle %s of %s belongs to the authority plane", p.UID, p.Principal),
				"cotalctl principal retire removes it; to change its grants, then activate it again")
		}
	}
	return err
}
