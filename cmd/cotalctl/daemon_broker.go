package main

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
)

// siteHost runs the directory's broker for a serve command, unless another process already does.
type siteHost struct {
	app    *app
	life   context.Context
	end    context.CancelCauseFunc
	broker *embedded.Server // nil unless it runs in this process
}

// inTurn repeats an attempt while another process is setting up the same directory.
func (h *siteHost) inTurn(attempt func() error) error {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		err := attempt()
		_, runs := errors.AsType[*embedded.RunningError](err)
		if !runs && !errors.Is(err, keydir.ErrLocked) || time.Since(began) > upWait || h.life.Err() != nil {
			return err
		}
	}
}

// locked runs f with the directory locked.
func (h *siteHost) locked(dir *keydir.Dir, f func() error) error {
	ctx, cancel := context.WithTimeout(h.life, upWait)
	defer cancel()
	unlock, err := dir.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return f()
}

// findBroker joins the directory's broker, or runs it.
func (h *siteHost) findBroker(dir *keydir.Dir, flags brokerFlags) (url string, err error) {
	if h.broker != nil {
		return h.broker.ClientURL(), nil
	}
	if running := dir.Announced(h.life); running != nil {
		return running.URL, nil
	}
	if h.broker, err = hostBroker(h.life, h.end, h.app, flags); err != nil {
		return "", err
	}
	return h.broker.ClientURL(), nil
}

func (h *siteHost) close() error {
	if h.broker == nil {
		return nil
	}
	return h.broker.Shutdown()
}

// brokerAddress chooses the embedded broker's address from --broker and --listen. It prefers port 4222, where native clients and other
// instances find the broker again after a restart.
func brokerAddress(broker, listen string) string {
	const usual, free = "127.0.0.1:4222", "127.0.0.1:-1"
	if broker != "" || strings.HasSuffix(listen, ":-1") || !addressFree(usual) {
		return cmp.Or(broker, free)
	}
	return usual
}

func addressFree(address string) bool {
	listener, err := net.Listen("tcp", address)
	if err == nil {
		listener.Close()
	}
	return err == nil
}

// webAddress parses --listen, in which ports 0 and -1 both mean any free port. It normalizes 0 to -1 in *listen.
func webAddress(listen *string, usual int) (host, address string, err error) {
	if host, anyPort := strings.CutSuffix(*listen, ":0"); anyPort {
		*listen = host + ":-1"
	}
	host, port, err := listenAddress("listen", *listen, usual)
	return host, net.JoinHostPort(host, strconv.Itoa(max(port, 0))), err
}
