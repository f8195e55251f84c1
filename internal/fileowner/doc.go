// Package fileowner keeps the owner of a file that is replaced by a rename.
package fileowner
