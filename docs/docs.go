// Package docs holds the pages of this directory, so that the command has them where no checkout is.
package docs

import "embed"

// Files are the pages, by their path below this directory, and the hooks that they tell of.
//
//go:embed *.md */*.md hooks
var Files embed.FS
