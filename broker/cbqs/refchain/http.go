package refchain

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// TrialFunds is the native balance that the handler gives every caller: a million CBY.
const TrialFunds = 1_000_000_000_000_000

// The paths that only a reference chain serves.
const (
	infoPath   = "/refchain"
	submitPath = "/refchain/instruction"
)

// maxBodyBytes bounds a submission and an answer. The largest instruction has about 33 KiB, which is 66 KiB in hex.
const maxBodyBytes = 128 << 10

// Info is the body of GET /refchain.
type Info struct {
	ChainInstanceID cbqs.ID        `json:"chain_instance_id"`
	Height          uint64         `json:"height"`
	Providers       []cbqs.Address `json:"providers"`
}

type submission struct {
	Caller  *cbqs.Address `json:"caller"`
	Payload string        `json:"payload"` // hex-encoded
}

type outcome struct {
	Event string `json:"event,omitempty"`
	Error string `json:"error,omitempty"`
}

// Handler serves GET /cbqs/snapshot/{id}, GET /refchain and POST /refchain/instruction. It trusts the caller that a POST names, so it
// refuses other machines and web pages.
func (c *Chain) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /cbqs/snapshot/{id}", c.serveSnapshot)
	mux.HandleFunc("GET "+infoPath, func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusOK, c.Info()) })
	mux.HandleFunc("POST "+submitPath, c.serveSubmission)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Checking Host prevents DNS rebinding. Browsers send Origin with every POST.
		if !loopback(r.RemoteAddr) || !loopback(r.Host) || r.Header["Origin"] != nil {
			refuse(w, http.StatusForbidden, errors.New("the reference chain answers only programs on its own machine"))
			return
		}
		mux.ServeHTTP(w, r)
	})
}

func loopback(hostPort string) bool {
	host := (&url.URL{Host: hostPort}).Hostname()
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}

// Info returns the chain's id, its height and its providers in order.
func (c *Chain) Info() Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	info := Info{begin(&c.state, cbqs.Address{}).instance, c.state.Height, []cbqs.Address{}}
	for key := range c.state.Records {
		var address cbqs.Address
		if text, ok := strings.CutPrefix(key, "provider/"); ok && address.UnmarshalText([]byte(text)) == nil {
			info.Providers = append(info.Providers, address)
		}
	}
	slices.SortFunc(info.Providers, func(a, b cbqs.Address) int { return slices.Compare(a[:], b[:]) })
	return info
}

func (c *Chain) serveSnapshot(w http.ResponseWriter, r *http.Request) {
	var id cbqs.ID
	if err := id.UnmarshalText([]byte("0x" + strings.TrimPrefix(r.PathValue("id"), "0x"))); err != nil {
		refuse(w, http.StatusBadRequest, fmt.Errorf("stream id: %w", err))
		return
	}
	switch s, err := c.Snapshot(id); {
	case errors.Is(err, ErrNoStream):
		refuse(w, http.StatusNotFound, err)
	case err != nil:
		refuse(w, http.StatusInternalServerError, err)
	default:
		answer(w, http.StatusOK, s)
	}
}

func (c *Chain) serveSubmission(w http.ResponseWriter, r *http.Request) {
	if media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media != "application/json" { // an HTML form cannot send this type
		refuse(w, http.StatusUnsupportedMediaType, errors.New("the Content-Type must be application/json"))
		return
	}
	t, err := readSubmission(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if err != nil {
		refuse(w, http.StatusBadRequest, err)
		return
	}
	c.Fund(t.Caller, TrialFunds)
	switch result := c.Block(t)[0]; {
	case errors.Is(result.Err, ErrMalformed):
		refuse(w, http.StatusBadRequest, result.Err)
	case errors.Is(result.Err, ErrNotSaved):
		refuse(w, http.StatusInternalServerError, result.Err)
	case result.Err != nil:
		refuse(w, http.StatusConflict, result.Err)
	default:
		answer(w, http.StatusOK, outcome{Event: result.Event.Topic})
	}
}

func readSubmission(body io.Reader) (Transaction, error) {
	data, err := io.ReadAll(body)
	if err != nil {
		return Transaction{}, err
	}
	var s submission
	if json.Unmarshal(data, &s) != nil || s.Caller == nil {
		return Transaction{}, errors.New("the body must be a JSON object with caller (an address) and payload (hex digits)")
	}
	payload, err := hex.DecodeString(strings.TrimPrefix(s.Payload, "0x"))
	return Transaction{*s.Caller, payload}, err
}

func refuse(w http.ResponseWriter, status int, err error) {
	answer(w, status, outcome{Error: err.Error()})
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}
