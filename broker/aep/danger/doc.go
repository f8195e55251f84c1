// Package danger analyses the commands that an agent asks to run, and warns about risky ones. It never declares a command safe, because a
// script or a test can do anything. It runs nothing and opens no file. Start at List.Judge in danger.go. The tables in tables.go are
// model-labelled.
package danger
