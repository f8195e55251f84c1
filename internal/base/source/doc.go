// Package source reads user-supplied files from a disk or a pipe, with a size limit, in any encoding that a byte order mark names
// (file.go). It parses YAML strictly (parse.go) into values that know their file:line:col (node.go), and collects all errors instead of
// stopping at the first. It refuses anchors, aliases, merge keys, tags, several documents, duplicate keys, input above [MaxBytes] and
// nesting above [MaxDepth].
package source
