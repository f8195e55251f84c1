package rig

import (
	"os"
	"path/filepath"
)

// repoDir is found at the start, because a test may change its folder.
var repoDir = findRepo()

// Repo returns the absolute path of a file of the repository.
func Repo(name string) string { return filepath.Join(repoDir, name) }

// findRepo returns the nearest folder with a go.mod. It returns "" if there is none, because the [Programs] start in any folder.
func findRepo() string {
	dir, err := os.Getwd()
	if err != nil {
		return ""
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return ""
}
