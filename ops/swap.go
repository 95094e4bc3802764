package ops

// Swap describes an exchange of the names of two tables, either planned or completed.
type Swap struct {
	// Names holds the two names, and IDs the ids of the tables that had these names before the swap.
	Names [2]string `json:"names"`
	IDs   [2]int32  `json:"ids"`
	// Token identifies this swap. The swap is performed only once, however often it is requested with this
	// token.
	Token string `json:"token"`
	// Notes describes, in sentences, what happens to settings, change feeds, grants, backup plans and
	// duplications.
	Notes []string `json:"notes"`
	// Unconfirmed lists the replica servers that may still serve the tables under their former names.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
}
