package backup

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/minio/minio-go/v7"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Object is one object in an S3-compatible store, which is replaced only under a condition. Its versions are ETags.
type Object struct{ bucket *bucket }

// OpenObject returns the object at BUCKET/KEY. It does not access the store yet.
func OpenObject(location string) (Object, error) {
	b, err := openBucket(location, stallTime)
	if err == nil && b.prefix == "" {
		err = exit.Usage(errors.New("the location is not of the form s3://BUCKET/KEY"), "")
	}
	return Object{b}, err
}

// Get reports an absent object as fs.ErrNotExist. It reads at most most bytes.
func (o Object) Get(ctx context.Context, most int64) (data []byte, version string, err error) {
	body, info, _, err := o.bucket.core.GetObject(ctx, o.bucket.name, o.bucket.prefix, minio.GetObjectOptions{})
	if err == nil {
		defer body.Close()
		data, err = io.ReadAll(io.LimitReader(body, most))
	}
	return data, info.ETag, o.bucket.explain(err)
}

// Put replaces a version of the object, or creates the object if the version is "".
func (o Object) Put(ctx context.Context, data []byte, version string) (string, error) {
	opts := minio.PutObjectOptions{DisableContentSha256: true}
	if version == "" {
		opts.SetMatchETagExcept("*")
	} else {
		opts.SetMatchETag(version)
	}
	info, err := o.bucket.core.PutObject(ctx, o.bucket.name, o.bucket.prefix, bytes.NewReader(data), int64(len(data)), checksum(data), "", opts)
	return info.ETag, o.bucket.explain(err)
}
