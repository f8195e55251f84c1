// Package docs holds the pages of this directory, so that the command has them where no checkout is.
package docs

import "embed"

// Files are the pages, by their path below this directory, the hooks that they describe, and the table of old page names.
//
//go:embed *.md */*.md hooks moved.txt
var Files embed.FS
