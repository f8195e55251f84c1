package state

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestRepositoryNameOfAHost(t *testing.T) {
	const shop = "git.example.com/org/shop"
	for remote, want := range map[string]string{
		"https://git.example.com/org/shop":                          shop,
		"https://git.example.com/org/shop.git":                      shop,
		"https://git.example.com/org/shop.git/":                     shop,
		"https://git.example.com:8443/org/shop.git":                 shop,
		"https://Git.Example.COM/Org/Shop.git":                      shop,
		"https://TOKEN@git.example.com/org/shop.git":                shop,
		"https://x-access-token:TOKEN@git.example.com/org/shop.git": shop,
		"https://ann@example.com:TOKEN@git.example.com/org/shop":    shop,
		"https://ann:TO%2FKEN@git.example.com/org/shop":             shop,
		"https://git.example.com/org/shop.git?private_token=TOKEN":  shop,
		"git://git.example.com/org/shop.git":                        shop,
		"ssh://git@git.example.com/org/shop.git":                    shop,
		"ssh://git@git.example.com:2222/org/shop.git":               shop,
		"git@git.example.com:org/shop.git":                          shop,
		"git@git.example.com:/org/shop":                             shop,
		"git.example.com:org/shop":                                  shop,

		"https://git.example.com/ann/shop.git":               "git.example.com/ann/shop",
		"https://mirror.example.com/org/shop.git":            "mirror.example.com/org/shop",
		"https://git.example.com/org/shop.github.io":         shop + ".github.io",
		"https://git.example.com/org/team/shop.git":          "git.example.com/org/team/shop",
		"ssh://git@[::1]:2222/org/shop.git":                  "::1/org/shop",
		"codecommit::eu-west-1://shop":                       "shop/",
		"gcrypt::https://ann:TOKEN@git.example.com/org/shop": shop,
		"work:org/shop.git":                                  "work/org/shop", // an alias of SSH

		// These are no valid URLs. They lose their login all the same.
		"https://ann:TO%KEN@git.example.com/org/shop.git": "/" + shop,
		"https://ann:TO/KEN@git.example.com/org/shop.git": "/" + shop,
	} {
		if diff := cmp.Diff(want, repositoryName(t.TempDir(), remote)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", remote, diff)
		}
	}
}

func TestRepositoryNameOfAFolder(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs links, and paths without a drive")
	}
	root := must.Get(filepath.EvalSymlinks(t.TempDir()))
	for _, folder := range []string{"Shop.git", "with space.git", "with:colon.git", "other/.git", "clone/.git", "clone/deploy"} {
		must.OK(os.MkdirAll(filepath.Join(root, folder), 0o700))
	}
	must.OK(os.Symlink("Shop.git", filepath.Join(root, "link")))
	for remote, want := range map[string]string{
		root + "/Shop.git":                     "/Shop",
		root + "/Shop.git/":                    "/Shop",
		root + "/link":                         "/Shop",
		"file://" + root + "/Shop.git":         "/Shop",
		"../Shop.git":                          "/Shop", // git reads it from the top of the clone
		"../Shop":                              "/Shop",
		"../other/.git":                        "/other",
		"../with:colon.git":                    "/with:colon",
		root + "/with space.git":               "/with space",
		"file://" + root + "/with%20space.git": "/with space",
	} {
		if diff := cmp.Diff(root+want, repositoryName(filepath.Join(root, "clone", "deploy"), remote)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", remote, diff)
		}
	}
}
