package catalog

import "sigrun/internal/command/getkeys"

// geoRows are the rows of the group geo.
var geoRows = rows{
	{
		Name: "geoadd", Arity: -5, Since: "3.2.0",
		Flags: write | denyOOM, Categories: catGeo, Parts: namedParts,
		Keys:       keys(at(1, rw|update)),
		Summary:    "Adds locations to a geo set by longitude and latitude.",
		Complexity: "O(log(N)) per location for N locations in the key",
		History:    history{{"6.2.0", "CH, NX and XX"}},
		Syntax: "key:key [condition:(NX | XX) {since 6.2.0}] [change:'CH' {since 6.2.0}] " +
			"data:(longitude:double latitude:double member) ...",
	},
	{
		Name: "geodist", Arity: -4, Since: "3.2.0",
		Flags: readOnly, Categories: catGeo,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Measures the distance between two locations in a geo set.",
		Complexity: "O(1)",
		Syntax:     "key:key member1 member2 [unit:(M | KM | FT | MI)]",
	},
	{
		Name: "geohash", Arity: -2, Since: "3.2.0",
		Flags: readOnly, Categories: catGeo,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Returns the geohashes of locations.",
		Complexity: "O(1) a place",
		Syntax:     "key:key [member ...]",
	},
	{
		Name: "geopos", Arity: -2, Since: "3.2.0",
		Flags: readOnly, Categories: catGeo,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Returns the longitude and latitude of locations.",
		Complexity: "O(1) a place",
		Syntax:     "key:key [member ...]",
	},
	{
		Name: "georadius", Arity: -6, Since: "3.2.0",
		Flags: write | denyOOM | movableKeys, Categories: catGeo,
		GetKeys: getkeys.GeoRadius,
		Keys: keys(
			at(1, ro|access),
			afterKeyword("STORE", 6, 0, ow|update|variable),
			afterKeyword("STOREDIST", 6, 0, ow|update|variable),
		),
		Summary:    "Finds the locations around a point, and optionally stores them.",
		Complexity: "O(N+log(M)) for N locations in the box around the circle and M inside the circle",
		History:    history{{"6.2.0", "ANY after COUNT"}, {"7.0.0", "units in upper case"}},
		Syntax: "key:key longitude:double latitude:double radius:double unit:(M | KM | FT | MI) [WITHCOORD] " +
			"[WITHDIST] [WITHHASH] [count-block:(COUNT=count:int [ANY {since 6.2.0}])] [order:(ASC | DESC)] " +
			"[store:(STORE=storekey:key2 {shown key} | STOREDIST=storedistkey:key3 {shown key})]",
	},
	{
		Name: "georadius_ro", Arity: -6, Since: "3.2.10",
		Flags: readOnly, Categories: catGeo,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Finds the locations around a point.",
		Complexity: "O(N+log(M)) for N locations in the box around the circle and M inside the circle",
		History:    history{{"6.2.0", "ANY after COUNT"}, {"7.0.0", "units in upper case"}},
		Syntax: "key:key longitude:double latitude:double radius:double unit:(M | KM | FT | MI) [WITHCOORD] " +
			"[WITHDIST] [WITHHASH] [count-block:(COUNT=count:int [ANY {since 6.2.0}])] [order:(ASC | DESC)]",
	},
	{
		Name: "georadiusbymember", Arity: -5, Since: "3.2.0",
		Flags: write | denyOOM | movableKeys, Categories: catGeo,
		GetKeys: getkeys.GeoRadius,
		Keys: keys(
			at(1, ro|access),
			afterKeyword("STORE", 5, 0, ow|update|variable),
			afterKeyword("STOREDIST", 5, 0, ow|update|variable),
		),
		Summary:    "Finds the locations around another location, and optionally stores them.",
		Complexity: "O(N+log(M)) for N locations in the box around the circle and M inside the circle",
		History:    history{{"6.2.0", "ANY after COUNT"}, {"7.0.0", "units in upper case"}},
		Syntax: "key:key member radius:double unit:(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] " +
			"[count-block:(COUNT=count:int [ANY])] [order:(ASC | DESC)] " +
			"[store:(STORE=storekey:key2 {shown key} | STOREDIST=storedistkey:key3 {shown key})]",
	},
	{
		Name: "georadiusbymember_ro", Arity: -5, Since: "3.2.10",
		Flags: readOnly, Categories: catGeo,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Finds the locations around another location.",
		Complexity: "O(N+log(M)) for N locations in the box around the circle and M inside the circle",
		History:    history{{"6.2.0", "ANY after COUNT"}, {"7.0.0", "units in upper case"}},
		Syntax: "key:key member radius:double unit:(M | KM | FT | MI) [WITHCOORD] [WITHDIST] [WITHHASH] " +
			"[count-block:(COUNT=count:int [ANY])] [order:(ASC | DESC)]",
	},
	{
		Name: "geosearch", Arity: -7, Since: "6.2.0",
		Flags: readOnly, Categories: catGeo,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Finds the locations inside a circle, a box or a polygon.",
		Complexity: "O(N+log(M)) for N locations in the box around the shape and M inside the shape",
		History:    history{{"7.0.0", "units in upper case"}, {"9.0.0", "BYPOLYGON"}},
		Syntax: "key:key [from:(FROMMEMBER=member | FROMLONLAT=fromlonlat:(longitude:double latitude:double))] " +
			"by:(circle:(BYRADIUS=radius:double unit:(M | KM | FT | MI)) | " +
			"box:(BYBOX=width:double height:double unit:(M | KM | FT | MI)) | " +
			"polygon:(BYPOLYGON=num-vertices:int " +
			"vertices:(longitude:double latitude:double) ...) {since 9.0.0}) [order:(ASC | DESC)] " +
			"[count-block:(COUNT=count:int [ANY])] [WITHCOORD] [WITHDIST] [WITHHASH]",
	},
	{
		Name: "geosearchstore", Arity: -8, Since: "6.2.0",
		Flags: write | denyOOM, Categories: catGeo,
		Keys:       keys(at(1, ow|update), at(2, ro|access)),
		Summary:    "Stores the locations inside a circle, a box or a polygon as another geo set.",
		Complexity: "O(N+log(M)) for N locations in the box around the shape and M inside the shape",
		History:    history{{"7.0.0", "units in upper case"}, {"9.0.0", "BYPOLYGON"}},
		Syntax: "destination:key source:key2 " +
			"[from:(FROMMEMBER=member | FROMLONLAT=fromlonlat:(longitude:double latitude:double))] " +
			"by:(circle:(BYRADIUS=radius:double unit:(M | KM | FT | MI)) | " +
			"box:(BYBOX=width:double height:double unit:(M | KM | FT | MI)) | " +
			"polygon:(BYPOLYGON=num-vertices:int " +
			"vertices:(longitude:double latitude:double) ...) {since 9.0.0}) [order:(ASC | DESC)] " +
			"[count-block:(COUNT=count:int [ANY])] [STOREDIST]",
	},
}
