package main

import (
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/learn/record"
)

type lessonFlags struct {
	Policy, Profile, Again string
	Set                    []string
	Yes, Check             bool
}

type lesson struct {
	policy struct{ Contract *contract.Contract }
}

func openLesson(*app, lessonFlags) (*lesson, error) { return &lesson{}, nil }

func (*lesson) newRecord(program string) *record.Record {
	return record.New(record.Options{Program: program})
}

func (*lesson) finish(a *app, r *record.Record, _ string) error { return writeJSON(a.stdout, r.Seen()) }
