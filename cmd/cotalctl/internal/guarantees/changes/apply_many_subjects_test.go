//go:build integration && unix

package changes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The stream has too many subjects to list them. Their number still shows whether a narrower filter leaves one behind.
func TestNarrowerFilterOverManySubjects(t *testing.T) {
	t.Parallel()
	const subjects = 5_000
	long := strings.Repeat("x", 200)
	s := newSite(t, confPath{})
	s.deploy()
	till := s.login("till")
	c := till.connect()
	defer c.Close()
	for i := range subjects {
		natstest.OK(t, c.Conn.Publish(fmt.Sprint("orders.eu.de.", long, i), nil))
	}
	natstest.Until(t, "the stored messages", func() bool { return s.stores()["ORDERS"].State.Msgs == subjects })

	s.profiles["packer"].consume.filter = "orders.eu.>"
	s.change().want(0)

	till.store("orders.eu.fr.1")
	s.profiles["packer"].consume.filter = "orders.eu.de.>"
	if run := s.change().want(3); !run.names("reader") {
		t.Errorf("the refusal does not name the stranded message:\n%s", run.stdout)
	}
}
