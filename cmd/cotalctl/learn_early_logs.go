package main

import "errors"

func (*learnCmd) unused(*app) error  { return errors.ErrUnsupported }
func (*learnCmd) readLog(*app) error { return errors.ErrUnsupported }
