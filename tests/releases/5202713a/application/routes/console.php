<?php

// The guide adds its command here.
