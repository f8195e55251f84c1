package backup

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

const (
	chunkSize = 16 << 20 // bytes per upload request; each open part buffers this much
	maxChunks = 10_000   // S3's limit per object
)

// bucket is a prefix in an S3-compatible store.
type bucket struct {
	core         *minio.Core
	name, prefix string
}

func (b *bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }

func (b *bucket) object(key string) string { return path.Join(b.prefix, key) }

// ErrBusy means that the store asks to repeat a request later.
var ErrBusy = errors.New("is busy")

// explain turns an S3 error into a message with a hint.
func (b *bucket) explain(err error) error {
	answer, _ := errors.AsType[minio.ErrorResponse](err)
	host := b.core.EndpointURL().Host
	switch {
	case err == nil || errors.Is(err, context.Canceled):
		return err
	case answer.Code == minio.NoSuchKey:
		return fs.ErrNotExist
	case answer.Code == minio.NoSuchBucket:
		return exit.Failed(fmt.Errorf("%s has no bucket %s", host, b.name), "make the bucket, or check the location and AWS_ENDPOINT_URL")
	case answer.StatusCode == http.StatusForbidden || answer.StatusCode == http.StatusUnauthorized:
		return exit.Failed(fmt.Errorf("%s refuses the key for %s: %.80s", host, b, answer.Code),
			"check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY or AWS_PROFILE, the key's permissions, and the clock")
	case slices.Contains([]int{http.StatusConflict, http.StatusTooManyRequests, http.StatusServiceUnavailable}, answer.StatusCode):
		return exit.Failed(fmt.Errorf("%s %w: it answers %d for %s: %.200s", host, ErrBusy, answer.StatusCode, b, answer.Error()), "run it again")
	case answer.StatusCode == http.StatusPreconditionFailed || answer.StatusCode == http.StatusNotImplemented:
		return exit.Failed(fmt.Errorf("%s answers %d for %s: %.200s", host, answer.StatusCode, b, answer.Error()),
			"a state needs a store that supports If-Match and If-None-Match on a write; otherwise keep it in git:REMOTE")
	case answer.StatusCode != 0:
		return exit.Failed(fmt.Errorf("%s answers %d for %s: %.200s", host, answer.StatusCode, b, answer.Error()), "check the store and AWS_REGION")
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	return exit.Failed(fmt.Errorf("the store at %s does not answer: %v", host, err), "check that it runs, and AWS_ENDPOINT_URL; then run it again")
}

// readChunk refills chunk from r, and returns the MD5 sum that the store verifies.
func readChunk(chunk *bytes.Buffer, r io.Reader) (sum string, err error) {
	chunk.Reset()
	_, err = chunk.ReadFrom(io.LimitReader(r, chunkSize))
	return checksum(chunk.Bytes()), err
}

func checksum(data []byte) string {
	digest := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(digest[:])
}

func (b *bucket) put(ctx context.Context, key string, r io.Reader) error {
	defer retry.Mention(ctx, "the upload to "+b.String())()
	var chunk bytes.Buffer
	sum, err := readChunk(&chunk, r)
	if err != nil {
		return err
	}
	object := b.object(key)
	if chunk.Len() < chunkSize {
		_, err := b.core.PutObject(ctx, b.name, object, bytes.NewReader(chunk.Bytes()), int64(chunk.Len()), sum, "",
			minio.PutObjectOptions{DisableContentSha256: true})
		return b.explain(err)
	}
	upload, err := b.core.NewMultipartUpload(ctx, b.name, object, minio.PutObjectOptions{})
	if err != nil {
		return b.explain(err)
	}
	if err = b.putChunks(ctx, object, upload, &chunk, sum, r); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
		defer cancel()
		_ = b.core.AbortMultipartUpload(ctx, b.name, object, upload) // only the first error is reported
	}
	return err
}

// putChunks uploads the chunk that was read, then the rest of r.
func (b *bucket) putChunks(ctx context.Context, object, upload string, chunk *bytes.Buffer, sum string, r io.Reader) error {
	var done []minio.CompletePart
	for chunk.Len() > 0 {
		if len(done) == maxChunks {
			return exit.Failed(fmt.Errorf("a part is larger than %d GiB", maxChunks*chunkSize>>30), "back this space up to a folder")
		}
		stored, err := b.core.PutObjectPart(ctx, b.name, object, upload, len(done)+1, bytes.NewReader(chunk.Bytes()), int64(chunk.Len()),
			minio.PutObjectPartOptions{Md5Base64: sum, DisableContentSha256: true})
		if err != nil {
			return b.explain(err)
		}
		done = append(done, minio.CompletePart{PartNumber: len(done) + 1, ETag: stored.ETag})
		if sum, err = readChunk(chunk, r); err != nil {
			return err
		}
	}
	_, err := b.core.CompleteMultipartUpload(ctx, b.name, object, upload, done, minio.PutObjectOptions{})
	return b.explain(err)
}

func (b *bucket) get(ctx context.Context, key string) (io.ReadCloser, error) {
	defer retry.Mention(ctx, b.String())()
	d := &download{bucket: b, key: key}
	d.ctx, d.cancel = context.WithCancel(ctx)
	if err := d.request(); err != nil {
		d.cancel()
		return nil, err
	}
	return d, nil
}

// download reads an object, and resumes at its offset if the connection breaks.
type download struct {
	bucket   *bucket
	key      string
	ctx      context.Context
	cancel   context.CancelFunc
	body     io.ReadCloser
	offset   int64
	failures int // failures since the last byte was read
}

func (d *download) request() error {
	var opts minio.GetObjectOptions
	if d.offset > 0 {
		opts.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	}
	body, _, _, err := d.bucket.core.GetObject(d.ctx, d.bucket.name, d.bucket.object(d.key), opts)
	if err == nil {
		d.body = body
	}
	return d.bucket.explain(err)
}

func (d *download) Read(p []byte) (int, error) {
	for {
		n, err := d.body.Read(p)
		if n > 0 {
			d.offset, d.failures = d.offset+int64(n), 0
			return n, nil
		}
		if err == nil || err == io.EOF {
			return 0, err
		}
		d.body.Close()
		if d.failures++; d.failures >= maxAttempts {
			return 0, d.bucket.explain(err)
		}
		if err := d.request(); err != nil {
			return 0, err
		}
	}
}

// Close may be called during a Read. Canceling the context closes the body.
func (d *download) Close() error {
	d.cancel()
	return nil
}

func (b *bucket) list(ctx context.Context, folder string) (map[string]int64, error) {
	defer retry.Mention(ctx, b.String())()
	prefix, sizes := strings.TrimPrefix(b.object(folder)+"/", "/"), map[string]int64{}
	for object := range b.core.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: prefix}) {
		if object.Err != nil {
			return nil, b.explain(object.Err)
		}
		sizes[strings.TrimSuffix(strings.TrimPrefix(object.Key, prefix), "/")] = object.Size
	}
	return sizes, ctx.Err() // a canceled listing ends without an error
}

func (b *bucket) remove(ctx context.Context, key string) error {
	defer retry.Mention(ctx, b.String())()
	if err := b.explain(b.core.RemoveObject(ctx, b.name, b.object(key), minio.RemoveObjectOptions{})); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
