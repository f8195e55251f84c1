package daemon

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// certificateAge is how long a certificate is served before its files are read again.
const certificateAge = 10 * time.Second

// ServerTLS serves the certificate in a pair of files, and reloads it after a renewal. flags names the command-line flags, for the error's
// hint.
func ServerTLS(certFile, keyFile, flags string, log *slog.Logger) (*tls.Config, error) {
	first, err := loadPair(certFile, keyFile)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("cannot load the listener's certificate: %w", err), "give "+flags+" a matching pair of PEM files")
	}
	var mu sync.Mutex
	current, read := &first, time.Now()
	return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(read) > certificateAge {
			read = time.Now()
			if next, err := loadPair(certFile, keyFile); err == nil {
				current = &next
			} else {
				log.Error("cannot reload the certificate", "error", err, "hint", "the old one stays in use")
			}
		}
		return current, nil
	}}, nil
}

// loadPair loads a certificate and its key. It refuses a chain whose last certificate is cut off, which crypto/tls would just drop.
func loadPair(certFile, keyFile string) (tls.Certificate, error) {
	chain, _ := os.ReadFile(certFile) // LoadX509KeyPair reports an error
	if bytes.Count(chain, []byte("-----BEGIN")) != bytes.Count(chain, []byte("-----END")) {
		return tls.Certificate{}, fmt.Errorf("%s ends inside a certificate", certFile)
	}
	return tls.LoadX509KeyPair(certFile, keyFile)
}
