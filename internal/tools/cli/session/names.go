package session

// Names chooses the names in messages. The zero value gives those of valkey-cli, which scripts expect.
type Names struct {
	OnTerminal bool // both standard output and standard error are a terminal
}

// Product is what messages call the server.
func (n Names) Product() string {
	if n.OnTerminal {
		return "Sigrun"
	}
	return "Valkey"
}

// Program is what messages call the cli.
func (n Names) Program() string {
	if n.OnTerminal {
		return "sigrun cli"
	}
	return "valkey-cli"
}
