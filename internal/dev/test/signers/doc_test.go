// Package signers_test runs the built command with keys in OpenSSH's agent and in SoftHSM, against real servers on loopback. rig_test.go has
// the working directories, and proxy_test.go the means to end an agent at a chosen signature.
//
// It needs Linux, git, Debian's softhsm2, and OpenSSH 10.1 or later in bin/openssh, which make installs from conda-forge:
//
//	make team
package signers_test
