// Package refmesh writes the folder that Cotal's reference implementation (Cotal-AI/Cotal) keeps for a space, with new keys. Start in
// mesh.go.
//
// The file names, claims and subjects come from reading the reference's source. None of it was compared with the output of a run. The
// comments in grants.go name the version behind each list.
package refmesh
