"""Writes the built-in coordinate systems from PROJ's database. Needs Debian's python3-gdal and proj-data.

`definitions.z` has a line for each system: SRID, authority, datum and PROJ string. `texts.z` has its WKT.
`shifts.z` has a line for each datum whose shift depends on the place: see `local_shifts`.
Expression indexes rest on the definitions: a later run may add systems, but must change none.
"""

import math
import re
import sqlite3
import zlib
from pathlib import Path
from typing import NamedTuple

from osgeo import gdal, osr  # type: ignore[import-not-found]

DATABASE = sqlite3.connect("file:/usr/share/proj/proj.db?mode=ro", uri=True)

# WGS 84, then systems that differ from it by about a metre: ETRS89, NAD83, GDA94 and SIRGAS 2000.
TARGETS = [4326, 4258, 4269, 4283, 4674]
TRANSLATION, POSITION_VECTOR, COORDINATE_FRAME = 9603, 9606, 9607

# La Canoa. Where its direct shift ends, PROJ goes through another datum, to nearly the same result.
CHAINED = {"EPSG6247"}

# West, south, east and north.
Area = tuple[float, float, float, float]


class Shift(NamedTuple):
    target: int
    accuracy: float
    area: Area
    parameters: list[float]
    # It is ESRI's, or EPSG has replaced it.
    is_second_choice: bool


def shifts() -> dict[str, list[Shift]]:
    """The Helmert transformations towards WGS 84, by their source datum."""
    rows = DATABASE.execute(f"""
        SELECT g.datum_auth_name || g.datum_code, h.target_crs_code, h.method_code, coalesce(h.accuracy, 999),
            e.west_lon, e.south_lat, e.east_lon, e.north_lat, h.tx, h.ty, h.tz, h.rx, h.ry, h.rz, h.scale_difference,
            t.conv_factor, coalesce(r.conv_factor, 0), coalesce(s.conv_factor, 0),
            h.auth_name <> 'EPSG' OR EXISTS (SELECT 1 FROM supersession WHERE same_source_target_crs
                AND (superseded_table_name, replacement_table_name) = ('helmert_transformation', 'helmert_transformation')
                AND (superseded_auth_name, superseded_code) = (h.auth_name, h.code))
        FROM helmert_transformation h
        JOIN geodetic_crs g ON (g.auth_name, g.code) = (h.source_crs_auth_name, h.source_crs_code)
        JOIN usage u ON (u.object_table_name, u.object_auth_name, u.object_code)
            = ('helmert_transformation', h.auth_name, h.code)
        JOIN extent e ON (e.auth_name, e.code) = (u.extent_auth_name, u.extent_code)
        JOIN unit_of_measure t ON (t.auth_name, t.code) = (h.translation_uom_auth_name, h.translation_uom_code)
        LEFT JOIN unit_of_measure r ON (r.auth_name, r.code) = (h.rotation_uom_auth_name, h.rotation_uom_code)
        LEFT JOIN unit_of_measure s ON (s.auth_name, s.code)
            = (h.scale_difference_uom_auth_name, h.scale_difference_uom_code)
        WHERE NOT h.deprecated AND h.auth_name IN ('EPSG', 'ESRI') AND e.west_lon IS NOT NULL
            AND h.target_crs_auth_name = 'EPSG' AND h.target_crs_code IN {tuple(TARGETS)}
            AND h.method_code IN ({TRANSLATION}, {POSITION_VECTOR}, {COORDINATE_FRAME})
        ORDER BY h.auth_name, h.code DESC""")

    found: dict[str, list[Shift]] = {}
    for datum, target, method, accuracy, west, south, east, north, *values, metres, radians, unity, is_second in rows:
        seconds = math.degrees(radians) * 3600 * (-1 if method == COORDINATE_FRAME else 1)
        factors = [metres] * 3 + [seconds] * 3 + [unity * 1e6]
        parameters = [(value or 0) * factor + 0.0 for value, factor in zip(values, factors, strict=True)]
        found.setdefault(datum, []).append(Shift(target, accuracy, (west, south, east, north), parameters, is_second))
    return found


def share(own: Area, other: Area) -> float:
    """How much of an area the other one covers. Either may pass the date line."""
    east, other_east = own[2] + 360 * (own[2] < own[0]), other[2] + 360 * (other[2] < other[0])
    width = sum(max(0, min(east, other_east + by) - max(own[0], other[0] + by)) for by in (-360, 0, 360))
    height = max(0, min(own[3], other[3]) - max(own[1], other[1]))
    return width * height / max((east - own[0]) * (own[3] - own[1]), 1e-9)


def best(candidates: list[Shift], area: Area) -> Shift:
    """The most accurate of those that cover nearly as much as any."""
    most = max(share(area, own.area) for own in candidates)
    wide = [own for own in candidates if share(area, own.area) >= 0.75 * most]
    return min(wide, key=lambda own: (TARGETS.index(own.target), own.accuracy))


def area_of(code: str, authority: str) -> Area:
    query = """SELECT west_lon, south_lat, east_lon, north_lat FROM usage u
        JOIN extent e ON (e.auth_name, e.code) = (u.extent_auth_name, u.extent_code)
        WHERE object_table_name LIKE '%_crs' AND (object_auth_name, object_code) = (?, ?) AND west_lon IS NOT NULL"""
    row: Area | None = DATABASE.execute(query, [authority, code]).fetchone()
    return row or (-180, -90, 180, 90)


def local_shifts(definitions: list[str]) -> list[str]:
    """For each datum that is more than some metres from WGS 84: its name, the systems whose area no single shift
    covers, and its shifts in the order in which PROJ prefers them. A shift is its area and its seven parameters."""
    systems: dict[str, list[tuple[str, str]]] = {}
    for code, authority, datum, text in (line.split("\t") for line in definitions):
        if "+towgs84=" in text:
            systems.setdefault(datum, []).append((code, authority))

    lines = []
    for datum, candidates in sorted(shifts().items()):
        if datum not in systems or all(math.hypot(*own.parameters[:3]) < 5 for own in candidates):
            continue
        direct = [own for own in candidates if own.target == TARGETS[0]] or candidates
        current = [own for own in direct if not own.is_second_choice] or direct
        current.sort(key=lambda own: (own.accuracy, -share((-180, -90, 180, 90), own.area)))

        partial = [
            code
            for code, authority in systems[datum]
            if datum not in CHAINED and all(share(area_of(code, authority), own.area) < 1 - 1e-9 for own in current)
        ]
        listed = [",".join(f"{number:.10g}" for number in [*own.area, *own.parameters]) for own in current]
        lines.append(f"{datum}\t{' '.join(partial)}\t{' '.join(listed)}\n")
    return lines


def datum_of(system: osr.SpatialReference) -> str:
    """A datum with another prime meridian is named like its twin: `NTF (Paris)`."""
    name = system.CloneGeogCS().GetName()
    plain = re.sub(r" \(\w+\)$", "", name) if float(system.GetAttrValue("PRIMEM", 1) or 0) else name
    query = "SELECT datum_auth_name || datum_code FROM geodetic_crs WHERE name = ? ORDER BY deprecated, auth_name"
    row = DATABASE.execute(query, [plain]).fetchone()
    return str(row[0]) if row else name


def definition(system: osr.SpatialReference, candidates: list[Shift]) -> str:
    try:
        text = str(system.ExportToProj4()).strip().replace("+datum=NAD27", "+ellps=clrk66")
    except RuntimeError:
        return ""
    text = re.sub(r" \+(towgs84|geoidgrids|geoid_crs)=\S+", "", text)
    # Datums on GRS 80 and its like are geocentric, and so within about a metre of WGS 84.
    if text and not candidates and re.search(r"ellps=(GRS80|WGS84)", text) and "+nadgrids=" not in text:
        return text.replace(" +no_defs", " +towgs84=0,0,0,0,0,0,0 +no_defs")
    if not text or not candidates or "+datum=" in text or "+nadgrids=" in text:
        return text

    own = system.GetAreaOfUse()
    area = own and (own.west_lon_degree, own.south_lat_degree, own.east_lon_degree, own.north_lat_degree)
    parameters = best(candidates, area or (-180, -90, 180, 90)).parameters
    return text.replace(" +no_defs", f" +towgs84={','.join(f'{own:.10g}' for own in parameters)} +no_defs")


def well_known_text(system: osr.SpatialReference) -> str:
    """WKT 2 where WKT 1 cannot tell the system. With its area of use it could be longer than its column."""
    return re.sub(r",USAGE\[SCOPE\[.*?BBOX\[[^]]*\]\]", "", system.ExportToWkt())


def main() -> None:
    osr.UseExceptions()
    # Otherwise a deprecated code gets the definition of its successor.
    gdal.SetConfigOption("OSR_USE_NON_DEPRECATED", "NO")
    gdal.PushErrorHandler("CPLQuietErrorHandler")
    codes = DATABASE.execute("""SELECT CAST(code AS integer), auth_name FROM crs_view
        WHERE auth_name IN ('EPSG', 'ESRI') AND type <> 'vertical' ORDER BY 1, 2 DESC""")
    known, definitions, texts = shifts(), [], []

    for code, authority in dict(codes.fetchall()).items():
        system = osr.SpatialReference()
        system.SetFromUserInput(f"{authority}:{code}")
        datum = datum_of(system)
        # PROJ strings know only degrees.
        is_in_grads = system.IsGeographic() and not math.isclose(system.GetAngularUnits(), math.pi / 180)
        text = "" if is_in_grads else definition(system, known.get(datum, []))
        definitions.append(f"{code}\t{authority}\t{datum}\t{text}\n")
        texts.append(well_known_text(system) + "\n")

    for name, lines in [("definitions.z", definitions), ("texts.z", texts), ("shifts.z", local_shifts(definitions))]:
        Path(__file__).with_name(name).write_bytes(zlib.compress("".join(lines).encode(), 9))


if __name__ == "__main__":
    main()
