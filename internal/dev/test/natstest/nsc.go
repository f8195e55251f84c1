package natstest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nkeys"
)

// WriteNscStore writes the server's operator, named test, and its accounts as nsc keeps them: in dir/stores and dir/keys. It returns the
// file of the operator's seed.
func (s *Server) WriteNscStore(t testing.TB, dir string) string {
	t.Helper()
	write := func(text string, path ...string) string {
		file := filepath.Join(dir, filepath.Join(path...))
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		return file
	}
	keep := func(key nkeys.KeyPair) string {
		public := Must(key.PublicKey())(t)
		return write(string(Must(key.Seed())(t)), "keys", "keys", public[:1], public[1:3], public+".nk")
	}
	claims := *s.operator.claims
	claims.OperatorServiceURLs = []string{s.URL()}
	write(`{"name":"test","kind":"operator","version":"1"}`, "stores", "test", ".nsc")
	write(Must(claims.Encode(s.operator.key))(t), "stores", "test", "test.jwt")
	for _, a := range s.operator.accounts {
		write(a.JWT(t), "stores", "test", "accounts", a.Claims.Name, a.Claims.Name+".jwt")
		keep(a.Key)
	}
	return keep(s.operator.key)
}
