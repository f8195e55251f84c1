// Package tempserver runs a nats-server in this process, on a free loopback port, and keeps none of its data.
package tempserver

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Server is a running server.
type Server struct {
	*server.Server
	dir string // JetStream's store; "" without JetStream
}

// Start runs a server with these options until Close. It sets the address and the store, and turns logs and signals off.
func Start(o *server.Options, wait time.Duration) (_ *Server, err error) {
	s := &Server{}
	if o.JetStream {
		if s.dir, err = os.MkdirTemp("", "cotalctl-broker-"); err != nil {
			return nil, err
		}
	}
	o.Host, o.Port, o.NoLog, o.NoSigs, o.StoreDir = "127.0.0.1", server.RANDOM_PORT, true, true, s.dir
	if s.Server, err = server.NewServer(o); err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	s.Start()
	if !s.ReadyForConnections(wait) {
		s.Close()
		return nil, fmt.Errorf("the embedded broker did not start within %s", wait)
	}
	return s, nil
}

// Close stops the server and removes its data.
func (s *Server) Close() {
	s.Shutdown()
	s.WaitForShutdown()
	_ = os.RemoveAll(s.dir) // nothing can be done about it, and the system cleans its temporary folder
}
