package needs

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The processes that do the work of the roles.
const (
	Provisioner = "provisioner"
	Doctor      = "doctor"
)

var processOfRole = map[string]string{
	contract.RoleProvision: Provisioner, contract.RoleTeardown: Provisioner, contract.RolePushClaims: Provisioner, contract.RoleReplicas: Provisioner,
	contract.RoleDoctor: Doctor, contract.RoleInspect: Doctor, contract.RoleConnect: Doctor, contract.RoleSchedules: Doctor,
}

// Processes returns the processes that, by a contract's own word, need a row of a profile. For the row "", it returns all that log in with
// the profile.
func Processes(c *contract.Contract, profile, row string) []string {
	var names []string
	for name, profiles := range c.Processes {
		if slices.Contains(profiles, profile) {
			names = append(names, name)
		}
	}
	for role, holder := range c.Roles {
		if holder == profile {
			names = append(names, processOfRole[role])
		}
	}
	return slices.DeleteFunc(sorted.Set(names), func(name string) bool { return slices.Contains(c.Unused[name], row) })
}

// NeededBy returns the clause that names processes, or "" for none.
func NeededBy(processes []string) string {
	if len(processes) == 0 {
		return ""
	}
	return ", needed by the " + strings.Join(processes, " and the ")
}

// Login returns the profile with which a process logs in when it wants the given one. Only a copy that is older than that profile gets
// another.
func Login(c, origin *contract.Contract, profile string) string {
	if c.Profiles[profile] != nil || !Behind(c, origin) {
		return profile
	}
	return cmp.Or(origin.StandIns[profile], profile)
}
