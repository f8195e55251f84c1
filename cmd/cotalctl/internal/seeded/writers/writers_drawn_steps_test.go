//go:build integration

package writers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// play draws one history and judges it. Each removes at least one user. Only the last may leave the target unable to go on.
func (w *drawnWorld) play(last bool) {
	steps := []func(){w.removeOne, w.removeAndRestart}
	if w.hasDirectory() {
		steps = append(steps, w.revokeInParallel, w.overtakeRevocation)
	}
	if w.owner != nil {
		steps = append(steps, w.removeBetweenPullAndPush)
	}
	if w.target == "conf" && len(w.sharing()) > 1 {
		steps = append(steps, w.reloadSome, w.reloadSome)
	}
	if w.leaf != nil {
		w.awaitLeaf()
	} else if w.takesLeaves {
		steps = append(steps, w.joinLeaf, w.joinLeaf)
	}
	if last && w.target == "guest" && w.dice.IntN(2) == 0 {
		steps = []func(){w.retireKey}
	}
	w.note("--- next history")
	steps[w.dice.IntN(len(steps))]()
	w.judge("when all commands have ended")
}

// drawnRemoval is a command that takes a user's access away. It can be run again.
type drawnRemoval struct {
	user      drawnUser
	args      []string
	successor string // the user that apply lists instead
}

func (w *drawnWorld) newRevocation() drawnRemoval {
	w.serial++
	u := w.mint("web", fmt.Sprint("m", w.serial))
	w.wantAdmitted("after mint", u, w.cluster[:1])
	return drawnRemoval{user: u, args: append([]string{"revoke", w.credsFile(u.name)}, w.targetFlags()...)}
}

func (w *drawnWorld) newRemoval() drawnRemoval {
	if w.target == "guest" || w.target == "dir" && w.dice.IntN(2) == 0 {
		return w.newRevocation()
	}
	w.serial++
	w.writePolicy()
	return drawnRemoval{user: w.listed, args: w.applyArgs(), successor: fmt.Sprint("web.u", w.serial)}
}

// finish runs a removal that must succeed.
func (w *drawnWorld) finish(when string, r drawnRemoval, flags []string) {
	stop := w.keepTrying(when)
	defer stop()
	if code, _ := w.run(w.sharing(), slices.Concat(r.args, flags)...); code != 0 {
		w.Fatalf("3: %s, %s: got exit %d, want 0", when, r.args[0], code)
	}
	w.confirm(when, r.user)
	if r.successor != "" {
		w.listed = w.user(r.successor)
	}
}

// wantRefusal runs a removal that must exit with 3 and name the cause.
func (w *drawnWorld) wantRefusal(when string, r drawnRemoval, reloaded []*drawnNode, cause string) {
	code, said := w.run(reloaded, slices.Concat(r.args, w.serverFlags())...)
	if code == 0 {
		w.confirm(when, r.user)
	}
	if code != 3 || !strings.Contains(said, cause) {
		w.Errorf("4: %s, %s: got exit %d, want 3 and the name %s", when, r.args[0], code, cause)
	}
}

func (w *drawnWorld) removeOne() {
	const when = "on healthy servers"
	w.finish(when, w.newRemoval(), w.serverFlags())
	if w.dice.IntN(4) == 0 {
		w.judgeDoctor(when, true)
	}
}

func (w *drawnWorld) removeAndRestart() {
	w.removeOne()
	w.note("the servers restart")
	w.stopServers()
	w.startServers()
}

func (w *drawnWorld) removeBetweenPullAndPush() {
	w.owner.pullAll()
	if w.hasDirectory() && w.dice.IntN(3) == 0 {
		w.revokeInParallel()
	} else {
		w.removeOne()
	}
	w.endIfFailed()
	w.owner.pushAll()
	w.judge("after nsc pull and push")
}

// reloadSome leaves at least one server on its old configuration, and then reloads all.
func (w *drawnWorld) reloadSome() {
	const when = "with only some servers reloaded"
	nodes := w.sharing()
	left := nodes[w.dice.IntN(len(nodes))]
	reloaded := slice.Filter(nodes, func(n *drawnNode) bool { return n != left && w.dice.IntN(4) > 0 })
	w.note("only %v will be reloaded", slice.Map(reloaded, (*drawnNode).Name))
	r := w.newRemoval()
	w.wantRefusal(when, r, reloaded, left.name)
	w.endIfFailed()
	if left != w.leaf {
		w.judgeDoctor(when, false)
	}
	w.finish("with all servers reloaded", r, w.serverFlags())
}

// joinLeaf connects a leaf node that no command has been told of. Later histories show that the cure is remembered.
func (w *drawnWorld) joinLeaf() {
	const when = "with an unrecorded leaf node"
	w.leaf = w.newNode("outpost")
	w.leaf.hub = w.cluster[w.dice.IntN(len(w.cluster))]
	w.leaf.ownLogins = w.dice.IntN(2) == 0
	w.note("a leaf node joins %s, with logins of its own: %t", w.leaf.hub.name, w.leaf.ownLogins)
	w.fillResolvers([]*drawnNode{w.leaf}, w.servedAccounts())
	w.startLeaf()
	w.judge(when)
	r := w.newRemoval()
	w.wantRefusal(when, r, w.cluster, w.leaf.name)
	w.wantRefused(when, r.user, w.cluster)
	w.endIfFailed()
	w.awaitLeaf()
	w.judgeDoctor(when, false)
	w.finish("with the leaf node named or declared", r, w.cureLeaf(r))
}

// cureLeaf draws a way to account for the leaf node, and returns the flags for the removal's next run.
func (w *drawnWorld) cureLeaf(r drawnRemoval) []string {
	// Beside a plain configuration, a greeting without an operator does not show that the logins differ.
	declared := w.leaf.ownLogins && (w.target == "conf" || w.dice.IntN(2) == 0)
	switch {
	case !declared:
		return w.serverFlags(w.cluster[0], w.leaf)
	case r.args[0] == "apply":
		return append(w.serverFlags(), "--own-logins", w.leaf.name)
	}
	w.succeed("broker", "forget", w.leaf.name, "--own-logins", "--dir", w.path("dir"))
	return w.serverFlags()
}

// retireKey replaces the operator's key that the directory signs with. A resolver would store a JWT of the old key in place of the good one.
func (w *drawnWorld) retireKey() {
	const when = "with a retired signing key"
	r := w.newRevocation()
	retired := must.Get(w.owner.signer.PublicKey())
	w.owner.pullAll()
	w.note("the operator retires %s, and the servers restart", retired)
	w.owner.replaceSigner()
	signer := w.owner.root
	if w.dice.IntN(3) == 0 {
		signer = w.owner.signer // which the directory has never seen
	}
	w.owner.signAccounts(signer)
	w.stopServers()
	w.fillResolvers(w.sharing(), w.owner.accounts())
	w.startServers()
	if w.dice.IntN(2) == 0 { // a server checks the issuer of a push only if a login has loaded the account
		w.judge("before any command")
	}
	w.wantRefusal(when, r, nil, retired)
	w.stopServers()
	w.startServers()
	w.wantAdmitted(when, w.stays, w.sharing())
}
