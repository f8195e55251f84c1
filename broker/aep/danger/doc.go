// Package danger reads what an agent asks to run, and warns. It never says that a command is safe: a script or a test can do anything.
// It is pure: it runs nothing and looks at no file.
package danger

// Kind is a kind of danger.
type Kind string

// Text is text of an agent in parts, in stored order.
type Text []Part

// Part is a piece of a Text. It has Text or Label, or it is a Cut.
type Part struct {
	Text   string `json:"text,omitempty"`
	Danger bool   `json:"danger,omitzero"` // dangerous words
	Label  string `json:"label,omitempty"` // stands for what hides or pretends: "412 spaces", "Cyrillic o", "right-to-left mark"
	Cut    bool   `json:"cut,omitzero"`    // text is left out here
}

// Name is something that a command names.
type Name struct {
	Kind string `json:"kind"` // host, file, branch, remote
	Text string `json:"text"`
}
