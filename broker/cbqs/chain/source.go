package chain

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// ErrUnknown means that the source is reachable and has no such stream.
var ErrUnknown = errors.New("the chain does not know the stream")

// Source reads the snapshot of one stream at the last finalized height. It is safe for concurrent use.
type Source interface {
	Snapshot(ctx context.Context, stream cbqs.ID) (*cbqs.Snapshot, error)
}

// Open returns the source at a location:
//
//   - an http or https URL of a node, which answers GET <url>/cbqs/snapshot/<id>, and 404 for an unknown stream;
//   - a folder with a file <id>.json for each stream;
//   - a file with the snapshot of one stream.
//
// An id is 0x and 64 lower-case hex digits. Files are read anew at every call.
func Open(location string) (Source, error) {
	if strings.Contains(location, "://") {
		return openNode(location)
	}
	info, err := os.Stat(location)
	switch {
	case err != nil:
		return nil, fmt.Errorf("chain: %w", err)
	case info.IsDir():
		return folder(location), nil
	}
	return file(location), nil
}

type node struct {
	url    *url.URL
	client *http.Client
}

func openNode(location string) (Source, error) {
	u, err := url.Parse(location)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		// The location may hold a password, so the error does not repeat it.
		return nil, errors.New("the chain must be an http or https URL with a host, a file or a folder")
	}
	return node{u, &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: maxFetches, IdleConnTimeout: maxBlockGap},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       fetchTimeout,
	}}, nil
}

func (n node) Snapshot(ctx context.Context, stream cbqs.ID) (*cbqs.Snapshot, error) {
	defer retry.Mention(ctx, "the chain's node at "+n.url.Host)()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url.JoinPath("cbqs", "snapshot", stream.String()).String(), nil)
	if err != nil {
		return nil, err
	}
	response, err := n.client.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		// The text of a url.Error contains the whole URL, whose path or query may contain a token.
		return nil, fmt.Errorf("chain at %s: %w", n.url.Host, failed.Err)
	} else if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return read(response.Body, stream)
	case http.StatusNotFound:
		return nil, ErrUnknown
	}
	return nil, fmt.Errorf("chain at %s: the HTTP status is %d, not 200", n.url.Host, response.StatusCode)
}

type folder string

func (f folder) Snapshot(_ context.Context, stream cbqs.ID) (*cbqs.Snapshot, error) {
	s, err := readFile(filepath.Join(string(f), stream.String()+".json"), stream)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrUnknown
	}
	return s, err
}

type file string

func (f file) Snapshot(_ context.Context, stream cbqs.ID) (*cbqs.Snapshot, error) {
	s, err := readFile(string(f), stream)
	if errors.Is(err, errOtherStream) {
		return nil, fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return s, err
}

func readFile(path string, stream cbqs.ID) (*cbqs.Snapshot, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	s, err := read(transform.NewReader(f, unicode.BOMOverride(transform.Nop)), stream) // PowerShell's > writes UTF-16
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

var errOtherStream = errors.New("the snapshot belongs to another stream")

func read(r io.Reader, stream cbqs.ID) (*cbqs.Snapshot, error) {
	data, err := io.ReadAll(io.LimitReader(r, cbqs.MaxSnapshotBytes+1))
	if err != nil {
		return nil, err
	}
	s, err := cbqs.ParseSnapshot(data)
	if err != nil {
		return nil, err
	}
	if s.Stream.StreamID != stream {
		return nil, fmt.Errorf("%w: it is for %s, not %s", errOtherStream, s.Stream.StreamID, stream)
	}
	return s, nil
}
