package calls

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"
)

// message is the content of a notification. It may appear on a lock screen, so it contains no text from an agent.
type message struct {
	party   string
	count   int
	expires time.Time // the earliest expiry; zero if no request expires
	urgent  bool
	link    string
}

func (m message) text(now time.Time) string {
	text := fmt.Sprintf("%s: %d requests", m.party, m.count)
	if m.count == 1 {
		text = strings.TrimSuffix(text, "s")
	}
	switch left := max(0, int(m.expires.Sub(now)/time.Second)); {
	case m.expires.IsZero():
		return text
	case left >= 3600:
		return fmt.Sprintf("%s, %d h left", text, left/3600)
	case left >= 120:
		return fmt.Sprintf("%s, %d min left", text, left/60)
	default:
		return fmt.Sprintf("%s, %d s left", text, left)
	}
}

func newClient(timeout time.Duration) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// post calls a webhook once. again reports whether a retry may help. The error never contains the secret URL.
func post(ctx context.Context, client *http.Client, p Person, m message) (again bool, err error) {
	body, header := m.text(time.Now()), http.Header{"Content-Type": {"text/plain; charset=utf-8"}}
	if p.Kind == Slack {
		text, _ := json.Marshal(map[string]string{"text": strings.TrimSpace(body + "\n" + m.link)})
		body, header = string(text), http.Header{"Content-Type": {"application/json"}}
	} else {
		header.Set("Title", "Agents at work")
		if m.link != "" {
			header.Set("Click", m.link)
		}
		if m.urgent {
			header.Set("Priority", "high")
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url.String(), strings.NewReader(body))
	if err != nil {
		return false, errors.New("the URL is not valid")
	}
	request.Header = header
	response, err := client.Do(request)
	if err != nil {
		return true, withoutURL(err)
	}
	response.Body.Close()
	if status := response.StatusCode; status/100 != 2 {
		return status >= 500 || status == http.StatusTooManyRequests, fmt.Errorf("status %d", status)
	}
	return false, nil
}

// withoutURL reduces err to its kind, because the errors of net/http quote the URL or its host.
func withoutURL(err error) error {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return errors.New("the host name cannot be resolved")
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errors.New("the certificate is not trusted")
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
		return errors.New("no answer in time")
	}
	return errors.New("no HTTP answer")
}
