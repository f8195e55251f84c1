package keydir

// FileKinds returns every kind of file in the folder of a space.
func FileKinds() []Kind { return kinds }
