package backup

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"gopkg.in/ini.v1"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

const (
	maxAttempts = 4                // limit for one request
	stallTime   = 20 * time.Second // an attempt fails after this long without a byte in either direction
)

// openBucket takes the endpoint, region and key from the variables and files of AWS. It never asks an instance metadata service.
func openBucket(location string, stall time.Duration) (*bucket, error) {
	name, prefix, _ := strings.Cut(location, "/")
	prefix = strings.Trim(prefix, "/")
	if s3utils.CheckValidBucketName(name) != nil || strings.Contains(name, ":") || strings.Contains("/"+prefix+"/", "/../") {
		return nil, exit.Usage(errors.New("the location is not of the form s3://BUCKET/PREFIX"), "the endpoint and the key come from AWS_* variables")
	}
	profile, err := awsProfile()
	if err != nil {
		return nil, err
	}
	endpoint, err := awsEndpoint(profile)
	if err != nil {
		return nil, err
	}
	key, err := awsKey(profile)
	if err != nil {
		return nil, err
	}
	transport, err := newTransport(cmp.Or(os.Getenv("AWS_CA_BUNDLE"), profile["ca_bundle"]), stall)
	if err != nil {
		return nil, err
	}
	core, err := minio.NewCore(endpoint.Host, &minio.Options{Creds: key, Secure: endpoint.Scheme == "https", Transport: unquotedMatch{transport},
		MaxRetries: maxAttempts, Region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), profile["region"])})
	return &bucket{core, name, prefix}, err
}

func awsProfileName() string { return cmp.Or(os.Getenv("AWS_PROFILE"), "default") }

// awsProfile returns the settings of the chosen profile in the configuration file. It refuses a profile that no file has, because the
// backup would then go to Amazon instead of the profile's endpoint.
func awsProfile() (map[string]string, error) {
	config, configPath, err := awsFile("AWS_CONFIG_FILE", "config")
	if err != nil {
		return nil, err
	}
	name := awsProfileName()
	switch {
	case config.HasSection("profile " + name):
		return config.Section("profile " + name).KeysHash(), nil
	case name == "default":
		return config.Section(name).KeysHash(), nil
	}
	keys, keysPath, err := awsKeysFile()
	if err == nil && !keys.HasSection(name) {
		err = exit.Failed(fmt.Errorf("the AWS profile %q is in neither %s nor %s", name, configPath, keysPath), "check AWS_PROFILE")
	}
	return nil, err
}

func awsKeysFile() (*ini.File, string, error) {
	return awsFile("AWS_SHARED_CREDENTIALS_FILE", "credentials")
}

// awsFile reads the file that an environment variable names, or else ~/.aws/NAME. A missing file counts as empty.
func awsFile(variable, name string) (file *ini.File, path string, err error) {
	home, _ := os.UserHomeDir()
	path = cmp.Or(os.Getenv(variable), filepath.Join(home, ".aws", name))
	if file, err = ini.LoadSources(ini.LoadOptions{Loose: true, AllowNestedValues: true}, path); err != nil { // err may quote a secret
		return nil, path, exit.Failed(fmt.Errorf("%s cannot be read as an AWS configuration", path), "check its permissions and its syntax")
	}
	return file, path, nil
}

func awsEndpoint(profile map[string]string) (*url.URL, error) {
	text := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	if text == "" && profile["services"] != "" { // ignoring the section could send the backup to the wrong endpoint
		return nil, exit.Failed(errors.New("the AWS profile names a services section, which is not supported"), "set AWS_ENDPOINT_URL")
	}
	u, err := url.Parse(cmp.Or(text, profile["endpoint_url"], "https://s3.amazonaws.com"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return nil, exit.Failed(errors.New("the S3 endpoint is not of the form https://HOST[:PORT]"), "check AWS_ENDPOINT_URL")
	}
	return u, nil
}

// awsKey returns the access key from the environment, or else from the AWS files. If there is none, the error names the likely cause.
func awsKey(profile map[string]string) (*credentials.Credentials, error) {
	const hint = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE to a profile with a key"
	var err error // of the last provider, which reads the files
	for _, provider := range []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}} {
		key := credentials.New(provider)
		var v credentials.Value
		if v, err = key.GetWithContext(nil); err == nil && v.AccessKeyID != "" && v.SecretAccessKey != "" {
			return key, nil
		}
	}
	switch _, _, unreadable := awsKeysFile(); {
	case unreadable != nil:
		return nil, unreadable
	case err == nil && profile["role_arn"] != "":
		return nil, exit.Failed(fmt.Errorf("the AWS profile %q assumes a role, which is not supported", awsProfileName()), hint)
	case err == nil, awsProfileName() == "default" && len(profile) == 0: // the files have no key, or AWS is not set up at all
		return nil, exit.Failed(errors.New("no S3 access key was found"), hint)
	case profile["credential_process"] != "":
		err = fmt.Errorf("its credential_process failed: %w", err)
	}
	return nil, exit.Failed(fmt.Errorf("the AWS profile %q gives no S3 access key: %w", awsProfileName(), err), hint)
}

func newTransport(caFile string, stall time.Duration) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true) // true: with a TLS configuration
	if err != nil {
		return nil, err
	}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: stall}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return stallConn{conn, stall}, nil
	}
	if caFile == "" {
		return transport, nil
	}
	pem, err := source.ReadFile(caFile)
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	if err == nil && !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
		err = exit.Failed(fmt.Errorf("%s holds no certificate", caFile), "AWS_CA_BUNDLE takes a PEM file")
	}
	return transport, err
}

// stallConn has an idle timeout rather than a total one, because a large part may take hours.
type stallConn struct {
	net.Conn
	limit time.Duration
}

func (c stallConn) Read(p []byte) (int, error) {
	c.SetDeadline(time.Now().Add(c.limit))
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	c.SetDeadline(time.Now().Add(c.limit))
	return c.Conn.Write(p)
}
