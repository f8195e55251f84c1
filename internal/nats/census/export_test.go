//go:build integration

package census

// The bounds, for the tests that import packages above this one.
const (
	PercentOfJWT  = percentOfJWT
	BytesPerAsset = bytesPerAsset
)
