// Package builtin lists the modules of the server. To add or remove a module, add or remove its line below.
package builtin

import (
	_ "sigrun/internal/module/bloom/bloomcmd"
	_ "sigrun/internal/module/json/jsoncmd"
	_ "sigrun/internal/module/search/searchcmd"
	_ "sigrun/internal/module/timeseries/tscmd"
	_ "sigrun/internal/module/vectorset/vsetcmd"
)
