# SPDX-License-Identifier: Apache-2.0
"""Translates the extra specs of a volume type into fields of CreateVolumeRequest."""

from collections.abc import Callable, Mapping
from typing import Any

import dnvme

Fields = dict[str, Any]

_PREFIX = "dnvme:"
_REDUNDANCIES = ("none", "raid1", "raid5", "raid6", "raid10")
#: What a clone can have only on legs of its own.
_LAYOUT = ("redundancy", "members", "legs", "thin", "placement")


def _switch(text: str) -> bool:
    word = text.removeprefix("<is>").strip().lower()
    if word not in ("true", "false"):
        raise ValueError("expected true or false")
    return word == "true"


def _number(text: str) -> int:
    if not text.isdecimal() or int(text) >= 2**32:
        raise ValueError("expected a number")
    return int(text)


def _redundancy(text: str) -> Fields:
    level, _, members = text.partition(":")
    if level not in _REDUNDANCIES:
        raise ValueError(f"expected one of {', '.join(_REDUNDANCIES)}")
    return {"redundancy": dnvme.api.Redundancy.Value(f"REDUNDANCY_{level.upper()}"),
            "members": _number(members or "0")}


def _rules(text: str, relation: str) -> Fields:
    pairs = [pair.partition("=") for pair in text.split(",")]
    if not all(key and value for key, _, value in pairs):
        raise ValueError("expected KEY=VALUE, or several of them with commas")
    return {"rules": [f"{key}{relation}{value}" for key, _, value in pairs]}


_SPECS: dict[str, Callable[[str], Fields]] = {
    "redundancy": _redundancy,
    "legs": lambda text: {"legs": _number(text)},
    "standbys": lambda text: {"standbys": _number(text)},
    "replicas": lambda text: {"replicas": _number(text)},
    "sector_size": lambda text: {"sector_bytes": _number(text)},
    "encrypt": lambda text: {"encrypt": _switch(text)},
    "checksums": lambda text: {"checksums": _switch(text)},
    "independent_clones": lambda text: {"independent": _switch(text)},
}
_PLACEMENT_SPECS: dict[str, Callable[[str], Fields]] = {
    "include": lambda text: _rules(text, "="),
    "exclude": lambda text: _rules(text, "!="),
    "anti_affinity": lambda text: {"anti_affinity": text},
    "preferred_site": lambda text: {"preferred_site": text},
}


def _parse(specs: Mapping[str, str]) -> Fields:
    fields: Fields = {"thin": True} if specs.get("provisioning:type") == "thin" else {}
    placement = dnvme.api.PlacementRules()
    for key, text in sorted(specs.items()):
        name = key.removeprefix(_PREFIX)
        try:
            if name == key:
                continue
            if name in _SPECS:
                fields.update(_SPECS[name](text))
            elif name in _PLACEMENT_SPECS:
                placement.MergeFrom(dnvme.api.PlacementRules(**_PLACEMENT_SPECS[name](text)))
                fields["placement"] = placement
            else:
                raise ValueError(f"it is unknown: use {', '.join([*_SPECS, *_PLACEMENT_SPECS])}")
        except ValueError as error:
            raise dnvme.InvalidArgument(
                f"cannot use the extra spec {key}={text}: {error}") from None
    return fields


def for_new_volume(specs: Mapping[str, str]) -> Fields:
    """Raises dnvme.InvalidArgument for an unknown or malformed spec with the prefix "dnvme:"."""
    fields = _parse(specs)
    fields.pop("independent", None)
    return fields


def has_layout(specs: Mapping[str, str], view: Any) -> bool:
    """Whether the volume in a VolumeView has the layout and placement that `specs` ask for."""
    fields = _parse(specs)
    is_mirrored = bool(view.replicas)
    pools = (view.legs or view.replicas or [view])[0].volume
    actual = {"redundancy": pools.redundancy, "members": len(pools.legs[0].members),
              "legs": len((pools if is_mirrored else view.volume).legs), "thin": pools.legs[0].thin,
              "encrypt": pools.legs[0].encrypted,
              "replicas": view.volume.members if is_mirrored else 1}
    rules = set(fields["placement"].rules) if "placement" in fields else set()
    return rules <= set(pools.placement.rules) and all(
        not fields.get(name) or fields[name] == value for name, value in actual.items())


def for_clone(specs: Mapping[str, str], source: Any) -> Fields:
    """Like for_new_volume(). A clone has the controllers and the sector size of the volume in the
    VolumeView `source`, and gets legs of its own if `specs` ask for another layout."""
    fields = _parse(specs)
    if fields.get("replicas", 1) > 1:
        raise dnvme.InvalidArgument("a host-mirrored volume cannot be a clone: use another type")
    clone = {"encrypt": fields.get("encrypt", False)}
    if fields.get("independent") or not has_layout(specs, source):
        if "placement" in fields:
            fields["placement"].ClearField("preferred_site")
        clone.update({name: fields[name] for name in _LAYOUT if name in fields}, independent=True)
    return clone
