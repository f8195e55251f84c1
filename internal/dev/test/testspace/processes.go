package testspace

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// startProcesses runs stock servers, each of which keeps its ports when it is killed and started again.
func (s *Space) startProcesses(n int, folder string) {
	ports := natstest.FreePorts(s.t, 2*n)
	var urls, routes []string
	for _, port := range ports[n:] {
		routes = append(routes, fmt.Sprintf(`"nats-route://127.0.0.1:%d"`, port))
	}
	for i := range n {
		name := fmt.Sprintf("n%d", i+1)
		store := filepath.Join(folder, name)
		config := natstest.Must(s.dir.ServerConfig(keydir.ServerOptions{Port: ports[i], ServerName: name, Store: store}))(s.t)
		if n > 1 {
			config = fmt.Appendf(config, "cluster: {name: test, listen: \"127.0.0.1:%d\", routes: [%s]}\n", ports[n+i], strings.Join(routes, ", "))
		}
		natstest.OK(s.t, os.MkdirAll(store, 0o700))
		natstest.OK(s.t, os.WriteFile(store+".conf", config, 0o600))
		s.Processes = append(s.Processes, natstest.StartStock(s.t, store+".conf"))
		urls = append(urls, s.Processes[i].URL())
	}
	s.URL = strings.Join(urls, ",")
	s.Request.Server, s.Request.Replicas, s.Request.Timeout = s.URL, n, 4*time.Second
	defer func() { s.Request.Timeout = Patience }()
	natstest.Await(s.t, func() string { // until the cluster has a leader that knows all servers
		if err := s.provision(s.Request); err != nil {
			return err.Error()
		}
		return ""
	})
}
