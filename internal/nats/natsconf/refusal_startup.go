package natsconf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// remoteResolver is a stub for a resolver that keeps accounts in a directory or behind a URL.
type remoteResolver struct {
	server.MemAccResolver
	readOnly bool
}

func (r *remoteResolver) IsReadOnly() bool { return r.readOnly }

// tryStart validates the options with server.NewServer, which does not listen yet.
func tryStart(c *Config, o *server.Options) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the server panics: %v", p)
		}
	}()
	_, byURL := o.AccountResolver.(*server.URLAccResolver)
	remote := byURL || storesAccounts(c.Root.Get("resolver", "type"))
	if remote {
		o.AccountResolver = &remoteResolver{readOnly: byURL}
	}
	// NewServer allocates MaxClosedClients entries, and Shutdown deletes a file in PortsFileDir.
	o.NoLog, o.NoSigs, o.PortsFileDir, o.MaxClosedClients = true, true, "", min(o.MaxClosedClients, 1)
	s, err := server.NewServer(o)
	if err == nil {
		s.Shutdown()
	} else if !remote || !strings.HasPrefix(err.Error(), "error resolving system account") {
		return err
	}
	return cmp.Or(resolverError(c, o), startError(c, o), portError(o))
}

// resolverError reimplements the server's resolver checks. The originals would create a directory or make a request.
func resolverError(c *Config, o *server.Options) error {
	r := c.Root.Get("resolver")
	switch full := strings.EqualFold(r.Get("type").Text(), "full"); {
	case r == nil && len(o.TrustedOperators) == 1 && o.TrustedOperators[0].AccountServerURL == "": // the server would fetch an empty URL
		return errors.New("operators require an account resolver to be configured")
	case !storesAccounts(r.Get("type")):
	case r.Get("dir").Text() == "":
		return errors.New("resolver: dir has no value and needs to point to a directory")
	case full && strings.ContainsAny(r.Get("ttl").Text(), "123456789"):
		return errors.New("resolver: FULL does not accept ttl")
	case full && r.Get("hard_delete") != nil && !r.Get("allow_delete").True():
		return errors.New("resolver: hard_delete has no effect without delete")
	case !full && (strings.ContainsAny(r.Get("interval").Text(), "123456789") || r.Get("allow_delete").True() || r.Get("hard_delete") != nil):
		return errors.New("resolver: CACHE does not accept interval, allow_delete or hard_delete")
	case len(o.TrustedOperators) == 0:
		return errors.New("could not start resolver: no operator key found")
	case o.SystemAccount == "" && o.TrustedOperators[0].SystemAccount == "":
		return errors.New("using nats based account resolver - the system account needs to be specified in configuration or the operator jwt")
	}
	return nil
}

// startError repeats the checks of Server.Start that depend on the configuration alone.
func startError(c *Config, o *server.Options) error {
	system := cmp.Or(o.SystemAccount, DefaultSystemAccount)
	clustered := o.JetStream && (o.Cluster.Port != 0 || o.Gateway.Port != 0) &&
		!slices.ContainsFunc(o.LeafNode.Remotes, func(r *server.RemoteLeafOpts) bool { return r.LocalAccount == system })
	switch {
	case o.HTTPPort != 0 && o.HTTPSPort != 0:
		return errors.New("can't specify both HTTP and HTTPS ports")
	case o.HTTPSPort != 0 && o.TLSConfig == nil:
		return errors.New("TLS cert and key required for HTTPS")
	case o.JetStream && slices.ContainsFunc(c.Accounts(), func(n *Node) bool { return n.Key == system && n.Get("jetstream").Enabled() }):
		return fmt.Errorf("not allowed to enable JetStream on the system account %q", system)
	case clustered && len(o.Routes) == 0:
		return errors.New("JetStream cluster requires configured routes or solicited leafnode for the system account")
	}
	return nil
}

// portError reports an invalid port, or a port that two listeners share.
func portError(o *server.Options) error {
	hosts := []string{o.Host, o.HTTPHost, o.HTTPHost, o.Cluster.Host, o.Gateway.Host, o.LeafNode.Host, o.Websocket.Host, o.MQTT.Host}
	ports := []int{o.Port, o.HTTPPort, o.HTTPSPort, o.Cluster.Port, o.Gateway.Port, o.LeafNode.Port, o.Websocket.Port, o.MQTT.Port}
	for i, port := range ports {
		if port > 65535 || port < -1 {
			return fmt.Errorf("cannot listen on '%d': invalid port", port)
		}
		if first := slices.Index(ports, port); port > 0 && first < i && hosts[first] == hosts[i] {
			return fmt.Errorf("two listeners have the port '%d': address already in use", port)
		}
	}
	return nil
}
