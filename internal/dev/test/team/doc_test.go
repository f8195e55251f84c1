// Package team_test runs the built command as a team does: from clones of a git repository, with the state in git, SeaweedFS or a real
// Kubernetes API server, against stock nats-servers. rig_test.go has the clones, and parts_test.go the other programs.
//
// All of it runs on loopback, in a network namespace of its own. It needs Linux, git, and in PATH weed, etcd, kube-apiserver, kubectl, helm
// and actionlint, which make installs from conda-forge:
//
//	make team
//	make team TEAM=long    # 100 races on each store
package team_test
