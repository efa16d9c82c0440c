"""Features that build on sweeps. No sweep or report needs them."""
