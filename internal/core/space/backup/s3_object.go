package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Object is one object in an S3-compatible store, which is replaced only under a condition. Its versions are ETags.
type Object struct {
	bucket *bucket
	bare   bool // the store takes If-Match only without quotes, as Ceph does
}

// OpenObject returns the object at BUCKET/KEY. It does not access the store yet.
func OpenObject(location string) (*Object, error) {
	b, err := openBucket(location, stallTime)
	if err == nil && b.prefix == "" {
		err = exit.Usage(errors.New("the location is not of the form s3://BUCKET/KEY"), "")
	}
	return &Object{bucket: b}, err
}

// Get reports an absent object as fs.ErrNotExist. It reads at most most bytes.
func (o *Object) Get(ctx context.Context, most int64) (data []byte, version string, err error) {
	body, info, _, err := o.bucket.core.GetObject(ctx, o.bucket.name, o.bucket.prefix, minio.GetObjectOptions{})
	if err == nil {
		defer body.Close()
		data, err = io.ReadAll(io.LimitReader(body, most))
	}
	return data, info.ETag, o.bucket.explain(err)
}

// Put replaces a version of the object, or creates the object if the version is "".
func (o *Object) Put(ctx context.Context, data []byte, version string) (string, error) {
	next, err := o.put(ctx, data, version, o.bare)
	if minio.ToErrorResponse(err).StatusCode != http.StatusPreconditionFailed || version == "" || o.bare {
		return next, o.bucket.explain(err)
	}
	if _, now, failed := o.Get(ctx, 0); failed == nil && now == version { // the condition held, so the store has not understood it
		next, err = o.put(ctx, data, version, true)
		o.bare = err == nil
	}
	return next, o.bucket.explain(err)
}

func (o *Object) put(ctx context.Context, data []byte, version string, bare bool) (string, error) {
	opts := minio.PutObjectOptions{DisableContentSha256: true}
	switch {
	case version == "":
		opts.SetMatchETagExcept("*")
	case bare:
		ctx = context.WithValue(ctx, bareMatch{}, version)
	default:
		opts.SetMatchETag(version)
	}
	info, err := o.bucket.core.PutObject(ctx, o.bucket.name, o.bucket.prefix, bytes.NewReader(data), int64(len(data)), checksum(data), "", opts)
	return info.ETag, err
}

// bareMatch adds the If-Match that a write's context has under this key, because minio-go always quotes it. A signature need not cover
// that header.
type bareMatch struct{ next http.RoundTripper }

func (t bareMatch) RoundTrip(req *http.Request) (*http.Response, error) {
	if version, ok := req.Context().Value(bareMatch{}).(string); ok && req.Method == http.MethodPut {
		req = req.Clone(req.Context())
		req.Header.Set("If-Match", version)
	}
	return t.next.RoundTrip(req)
}
